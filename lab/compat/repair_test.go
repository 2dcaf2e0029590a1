//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const repairAll = "repair --yes" + allMasters

var codeRow = regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\|")

// TestRepairCodesOfFindings compares the lists of codes. They are generated from the source of each version.
func TestRepairCodesOfFindings(t *testing.T) {
	codes := func(v version) facts {
		all := facts{}
		for _, row := range codeRow.FindAllStringSubmatch(read(t, v.source, "docs/findings.md"), -1) {
			all[row[1]] = ""
		}
		return all
	}
	withNewestRelease(t, func(u *upgrade) {
		u.keeps("the codes of findings", codes(u.old), codes(u.now))
	})
}

// diagnosis returns what a script may decide by in the JSON of a check: the verdict, the codes of each host's
// findings, and the first step of the route.
func (u *upgrade) diagnosis(text string) facts {
	u.Helper()
	var check struct {
		Verdict string
		Hosts   []struct {
			Host     string
			Findings []struct{ Code string }
		}
		Route []struct {
			Kind   string
			Advice struct{ Verb, Playbook string }
		}
	}
	require.NoError(u, json.Unmarshal([]byte(text), &check), text)
	all := facts{"verdict": check.Verdict, "route": "empty"}
	for _, h := range check.Hosts {
		for _, finding := range h.Findings {
			all[finding.Code+" on "+h.Host] = ""
		}
	}
	if len(check.Route) > 0 {
		first := check.Route[0]
		all["route"] = strings.TrimSpace(fmt.Sprintf("%s %s %s", first.Kind, first.Advice.Verb, first.Advice.Playbook))
	}
	return all
}

// keepsDiagnosis checks the cluster with both programs. The route of the release must begin with this step.
func (u *upgrade) keepsDiagnosis(firstStep string) {
	u.Helper()
	old := u.diagnosis(u.run(u.old, "check -o json"+allMasters).stdout)
	require.Equal(u, firstStep, old["route"])
	now := u.diagnosis(u.run(u.now, "check -o json"+allMasters).stdout)
	require.Equal(u, firstStep, now["route"])
	u.keepsPrinted("the diagnosis", old, now)
	u.answersAlike("check" + allMasters)
}

// wantOfBoth runs a command that must have this exit code with both programs.
func (u *upgrade) wantOfBoth(code int, line string) {
	u.Helper()
	u.want(code, u.old, line)
	u.want(code, u.now, line)
}

func (u *upgrade) requireRepaired() {
	u.Helper()
	for _, master := range []string{"m1", "m2", "m3"} {
		u.requireRenewed(u.path("box/" + master + "/etc/kubernetes/pki"))
	}
	u.keepsDiagnosis("empty")
	u.want(0, u.now, "audit verify")
}

// requirePersonForLostKey takes sa.key away from all masters for a while. Only a person can bring it back.
func (u *upgrade) requirePersonForLostKey(code int) {
	u.Helper()
	keys := glob(u, u.dir, "box/m?/etc/kubernetes/pki/sa.key")
	content := read(u, keys[0])
	for _, key := range keys {
		require.NoError(u, os.Remove(key))
	}
	u.keepsDiagnosis("person")
	u.wantOfBoth(code, repairAll)
	for _, key := range keys {
		require.NoError(u, os.WriteFile(key, []byte(content), 0o600))
	}
}

// TestRepairExitCodes takes one cluster through the states in which a repair ends differently.
func TestRepairExitCodes(t *testing.T) {
	withNewestRelease(t, func(u *upgrade) {
		u.sandbox("--expired")
		expired := u.files("m1", "m2", "m3")
		u.keepsDiagnosis("repair run recover")
		u.wantOfBoth(2, "repair"+allMasters) // Nobody can be asked.
		u.wantOfBoth(2, repairAll+" --set force=true")
		u.requirePersonForLostKey(4)
		require.Equal(u, expired, u.files("m1", "m2", "m3"))

		u.want(0, u.now, repairAll)
		u.requireRepaired()
		repaired := u.files("m1", "m2", "m3")
		u.wantOfBoth(0, repairAll)
		require.Equal(u, repaired, u.files("m1", "m2", "m3"))

		require.NoError(u, os.Remove(u.path("box/m2/etc/kubernetes/pki/front-proxy-ca.crt")))
		u.keepsDiagnosis("repair run restore-ca")
		u.want(0, u.now, repairAll)

		u.requirePersonForLostKey(3)
	})
}

// TestRepairKilled kills the repair of the release between the new files and the restarts.
func TestRepairKilled(t *testing.T) {
	eachReleaseSince(t, "0.5.0", func(u *upgrade) {
		u.sandbox("--expired")
		restore := u.killAtRestart("box/m2", "true")
		require.Equal(u, -1, u.runExposed(u.old, repairAll), read(u, u.dir, "output"))
		u.awaitAbandonedLocks(allMasters)
		restore()
		certificate := read(u, u.dir, "box/m2/etc/kubernetes/pki/apiserver.crt")

		firstStep := "repair repair"
		if slices.Contains([]string{"0.5.0", "0.6.0", "0.7.0"}, u.old.name) { // These have advised resuming the run of the repair.
			firstStep = "repair resume"
		}
		u.keepsDiagnosis(firstStep)
		u.want(0, u.now, repairAll)
		u.requireRepaired()
		require.Equal(u, certificate, read(u, u.dir, "box/m2/etc/kubernetes/pki/apiserver.crt"), "nothing is renewed twice")
		require.NotContains(u, u.run(u.now, "status").stdout, "unfinished")
	})
}
