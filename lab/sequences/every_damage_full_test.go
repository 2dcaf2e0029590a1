//go:build linux && full

package sequences

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"certbook/schema/advice"

	"github.com/stretchr/testify/require"
)

var (
	sampleSize = flag.Int("damage-cases", 4, "how many cases of the table of damages to run for real; 0 is all")
	sampleSeed = flag.Uint64("damage-seed", 1, "the seed that chooses these cases")
)

// tableOfDamages has the outcomes of TestEveryDamage in playbooks/launch, which only simulates the changes of a run.
const tableOfDamages = "../../playbooks/launch/testdata/every_damage.txt"

// damageCase is one damage of one file, with the runs that mend it according to the table.
type damageCase struct{ host, file, damage, outcome string }

// TestEveryDamageForReal lets the program repair the table's cases of the default setting, each on a new sandbox.
// No step may fail, the repair must take the runs that the table has, and the judge must accept the masters afterwards.
func TestEveryDamageForReal(t *testing.T) {
	t.Parallel()
	for _, d := range sampleOfTable(t) {
		t.Run(fmt.Sprint(d.host, " ", d.file, " ", d.damage), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			c.renewMemoryOfOldMaster()
			c.addRootsKubeconfig("m2")
			if d.file == "super-admin.conf" {
				c.addSuperAdmins()
			}
			if d.host == worker {
				c.addWorker()
			}
			c.damage(d.host, d.file, d.damage)
			require.Equal(t, d.outcome, c.repairUntilDone())
			require.Empty(t, c.judge.Refusals())
		})
	}
}

func sampleOfTable(t *testing.T) (cases []damageCase) {
	table, err := os.ReadFile(tableOfDamages)
	require.NoError(t, err)
	for _, line := range regexp.MustCompile(`(?m)^default (\S+) (\S+) +(.+): (.+)$`).FindAllStringSubmatch(string(table), -1) {
		for damage := range strings.FieldsSeq(line[4]) {
			cases = append(cases, damageCase{host: line[1], file: line[2], damage: damage, outcome: line[3]})
		}
	}
	require.NotEmpty(t, cases)
	rand.New(rand.NewPCG(*sampleSeed, 0)).Shuffle(len(cases), func(i, j int) { cases[i], cases[j] = cases[j], cases[i] })
	return cases[:min(cmp.Or(*sampleSize, len(cases)), len(cases))]
}

var moveCommand = regexp.MustCompile(`'mv (\S+) (\S+)'`)

// repairUntilDone repairs the cluster, and does that again after moving a file away, if that is the advice. It
// returns what has happened, in the words of the table.
func (c *cluster) repairUntilDone() string {
	var history []string
	for {
		s := c.ask("repair", "-i", c.box.Inventory(), "--yes", "-o", "json")
		c.Log(s.errors)
		var repair struct {
			Steps []struct {
				Step    advice.Step
				Outcome string
			}
			Check struct{ Route []advice.Step }
		}
		require.NoError(c, json.Unmarshal([]byte(s.output), &repair))
		for _, taken := range repair.Steps {
			run := taken.Step.Advice
			require.Equal(c, "changed", taken.Outcome, run.Playbook)
			history = append(history, strings.TrimSpace(run.Playbook+" "+run.Limit))
		}
		if len(repair.Check.Route) == 0 {
			require.Zero(c, s.exit)
			return cmp.Or(strings.Join(history, ", "), "fine")
		}
		left := repair.Check.Route[0]
		move := moveCommand.FindStringSubmatch(left.Advice.Text)
		if move == nil || slices.Contains(history, "mv") {
			return strings.Join(append(history, "person"), ", ")
		}
		root := c.root(left.Hosts[0])
		require.NoError(c, os.Rename(filepath.Join(root, move[1]), filepath.Join(root, move[2])))
		history = append(history, "mv")
	}
}
