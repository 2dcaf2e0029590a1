//go:build linux && full

package sequences

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"certbook/lab/counts"

	"github.com/stretchr/testify/require"
)

var (
	firstSeed  = flag.Uint64("first", 1, "the seed of the first sequence")
	seeds      = flag.Uint64("seeds", 2, "the number of sequences")
	length     = flag.Int("commands", 8, "the number of commands in a sequence")
	replay     = flag.String("replay", "", "run this sequence instead of random ones")
	countsFile = flag.String("counts", "", "append the line with the count of the search to this file")
)

// TestSearch runs random sequences of commands, and then repairs the cluster. Each is a subtest, whose name has its seed.
func TestSearch(t *testing.T) {
	if *replay != "" {
		c := newCluster(t)
		c.readsStatements = true
		for command := range strings.SplitSeq(*replay, ";") {
			c.do(command)
		}
		return
	}
	tally := counts.New(t, searchScenario(t))
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		tally.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) string {
			t.Parallel()
			g := newGenerator(newCluster(t), seed)
			g.readsStatements = true
			for range *length {
				g.do(g.next())
			}
			if g.off != "" {
				g.repair()
				g.do("on")
			}
			outcome := g.repair()
			g.do("check") // Rule 14 holds in both run directories, whatever has happened before.
			g.do("elsewhere check")
			if g.percent(25) {
				g.do("stranger " + oneOf(g, "ca etcd-ca front-proxy-ca sa", "ca sa", "front-proxy-ca", "sa"))
			}
			return outcome
		})
	}
}

// searchScenario describes the search for the line with its count.
func searchScenario(t *testing.T) counts.Scenario {
	commit := counts.Commit(t.Context(), ".")
	if *programFlag != "" {
		commit = "unknown"
	}
	setting := fmt.Sprintf("seeds %d to %d, %d commands, %d%% with restarts", *firstSeed, *firstSeed+*seeds-1, *length, *restarts)
	return counts.Scenario{Setting: setting, Cases: int(*seeds), Commit: commit, File: *countsFile}
}

// TestRotationWithLostFile has a component that runs with credentials whose file is lost. A rotation
// could not replace them, and would cut the component off.
func TestRotationWithLostFile(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for _, file := range []string{"scheduler.conf", "pki/apiserver-etcd-client.crt", "pki/etcd/server.key"} {
		c.do("move m2 " + file)
		c.do("run rotate-ca")
		refused := c.history[len(c.history)-1]
		require.Contains(t, refused.errors, "m2: nothing_lost: ")
		require.False(t, refused.op.Changed())
		c.do("return")
	}
}
