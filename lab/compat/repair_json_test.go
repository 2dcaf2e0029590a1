//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// repairEnding returns what a script may decide by in the JSON of a repair, beside the diagnosis of its last check.
// The hosts and restarts of a step are left out, because a later release may know them better.
func (u *upgrade) repairEnding(text string) facts {
	u.Helper()
	type step struct {
		Advice struct{ Playbook string }
		Cost   struct {
			API  string
			Keys []string
		}
	}
	var repair struct {
		Outcome string
		Steps   []step
		Check   json.RawMessage
	}
	require.NoError(u, json.Unmarshal([]byte(text), &repair), text)
	var check struct{ Route []step }
	require.NoError(u, json.Unmarshal(repair.Check, &check), text)

	all := u.diagnosis(string(repair.Check))
	all["outcome"] = repair.Outcome
	if steps := append(repair.Steps, check.Route...); len(steps) > 0 {
		all["the first step"] = fmt.Sprintf("%+v", steps[0])
	}
	return all
}

// keepsRepair runs a repair with both programs, each after the damage. That of the release must have this outcome.
func (u *upgrade) keepsRepair(outcome, line string, damage func()) {
	u.Helper()
	line += " -o json" + allMasters
	damage()
	old := u.run(u.old, line)
	require.Equal(u, outcome, u.repairEnding(old.stdout)["outcome"], old.stderr)
	damage()
	now := u.want(old.code, u.now, line)
	u.keepsPrinted("the JSON of "+line, u.fields(old.stdout), u.fields(now.stdout))
	u.keepsPrinted("the ending of "+line, u.repairEnding(old.stdout), u.repairEnding(now.stdout))
}

// TestRepairAsJSON compares dry runs and repairs, and reads the runs that the repair of the release has stored.
func TestRepairAsJSON(t *testing.T) {
	eachReleaseSince(t, "0.6.0", func(u *upgrade) {
		u.sandbox("--expired")
		nothing := func() {}
		expired := u.files("m1", "m2", "m3")
		u.keepsRepair("due", "repair --dry-run", nothing)
		require.Equal(u, expired, u.files("m1", "m2", "m3"))

		u.want(0, u.old, repairAll)
		id, _ := u.lastRun()
		require.Contains(u, u.alike("runs"+logs), id)
		require.Contains(u, u.want(0, u.now, "report -o markdown "+id).stdout, "apiserver")
		u.keepsRepair("not-due", "repair --dry-run", nothing)

		loseCA := func() { require.NoError(u, os.RemoveAll(u.path("box/m2/etc/kubernetes/pki/front-proxy-ca.crt"))) }
		u.keepsRepair("due", "repair --dry-run", loseCA)
		u.keepsRepair("changed", "repair --yes", loseCA)
		u.requireRepaired()
	})
}
