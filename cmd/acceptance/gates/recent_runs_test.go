//go:build full

package gates_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	lackingRecent = "this run lacks gates or hooks that the cluster's recent runs had: "
	planOurs      = "plan ours.yaml -i canary.yaml --set text=z"
)

// siteWithFiles has a hook, a gate that holds every run back, a step that fails after the change, and a fleet.
func siteWithFiles(t *testing.T) site {
	t.Parallel()
	s := newSite(t)
	s.write("ours.yaml", strings.Replace(asRenewal, "}}]}", "}}, {place: after_host}]}", 1))
	s.write("hook.yaml", `{version: 1, insert: [{at: before_run, steps: [{id: drain, action: assert, with: {that: true}}]}]}`)
	s.write("freeze.yaml", `{version: 1, insert: [{at: before_run, steps: [{id: freeze, action: postpone, with: {reason: freeze}}]}]}`)
	s.write("fail.yaml", `{version: 1, insert: [{at: after_host, steps: [{id: smoke, action: assert, when: '!run.dry', with: {that: false}}]}]}`)
	s.write("fleet.yaml", "{version: 1, retries: 0, clusters: [{name: canary, inventory: canary.yaml}]}")
	return s
}

var runID = regexp.MustCompile(`\d{8}T\d{6}Z-\w+`)

func TestRunsThatLeaveNoChangeForgetNoHook(t *testing.T) {
	const withHook = ours + " --yes -f hook.yaml"
	for name, lines := range map[string][]string{
		"the run is undone":          {withHook, "undo"},
		"a later run is held back":   {withHook, ours + " --yes -f freeze.yaml --set text=b"},
		"a later timer is held back": {withHook, ours + " --unattended -f freeze.yaml --set text=b"},
		"a later run fails":          {withHook, ours + " --yes -f fail.yaml --set text=b"},
		"a later run is undone":      {withHook, ours + " --yes -f freeze.yaml --set text=b", ours + " --yes --set text=c", "undo"},
		"only a timer has had it":    {ours + " --unattended -f freeze.yaml -f hook.yaml", ours + " --yes -f freeze.yaml"},
	} {
		t.Run(name, func(t *testing.T) {
			s, said := siteWithFiles(t), ""
			for _, line := range lines {
				if line == "undo" {
					line = "rollback --yes " + runID.FindString(said)
				}
				_, said = s.run(line)
			}
			require.Regexp(t, lackingRecent+`.*drain \(\S+hook.yaml\)`, s.says(0, planOurs))
			_, status := s.run("status")
			require.Regexp(t, `recent runs also had these gates or hooks: .*drain \(\S+hook.yaml\)`, status)

			require.Contains(t, s.says(0, ours+" --yes --set text=y"), lackingRecent)
			require.NotContains(t, s.says(0, planOurs), "lacks", "the user has gone on without them")
		})
	}
}

func TestPlanIsNoRecentRun(t *testing.T) {
	s := siteWithFiles(t)
	s.says(0, "plan ours.yaml -i canary.yaml -f hook.yaml")
	require.NotContains(t, s.says(0, planOurs), "lacks")
}

func TestHeldBackRolloutForgetsNoHook(t *testing.T) {
	s := siteWithFiles(t)
	s.says(3, "fleet run fleet.yaml ours.yaml --yes -f freeze.yaml -f hook.yaml")
	s.says(3, "fleet run fleet.yaml ours.yaml --yes -f freeze.yaml --restart")
	plan := s.says(0, "fleet plan fleet.yaml ours.yaml")
	require.Regexp(t, lackingRecent+`.*drain \(\S+hook.yaml\)`, plan)
	require.Contains(t, plan, "to run with the steps of the last run, but without drain (")
	require.Regexp(t, lackingRecent+`.*drain`, s.says(0, planOurs), "a command for one cluster knows its fleet")
}

func TestAdviceAfterAnUndoneCanaryIsForTheWholeFleet(t *testing.T) {
	s := siteWithFiles(t)
	s.write("fleet.yaml", strings.Replace(fleet, ", overlays: [gate.yaml]", "", 1))
	_, said := s.run("fleet run fleet.yaml ours.yaml --yes -f hook.yaml -f fail.yaml")
	s.says(0, "rollback --yes --run-dir runs/fleets/fleet/clusters/canary "+runID.FindString(said))

	plan := s.says(0, "fleet plan fleet.yaml ours.yaml")
	require.Regexp(t, `continue: certbook fleet run \S+fleet.yaml \S+ours.yaml --overlay \S+hook.yaml`, plan)
	require.NotContains(t, plan, "--limit")
}

func TestTimerOfAFleetIsOfferedNoRunOfOneCluster(t *testing.T) {
	s := siteWithFiles(t)
	s.says(3, "fleet run fleet.yaml ours.yaml --yes -f freeze.yaml")

	said := s.says(0, "install-timer fleet.yaml ./ours.yaml --print")
	require.Regexp(t, `canary: to run with those steps, roll out: .*-f \S+freeze.yaml`, said)
	require.NotContains(t, said, "certbook run")
}
