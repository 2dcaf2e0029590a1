package advice

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"

	"github.com/stretchr/testify/require"
)

// TestNextWithLostMaster checks the hints for masters that cannot be reached.
func TestNextWithLostMaster(t *testing.T) {
	next := func(playbook string, gone ...string) string {
		rep := &engine.Report{Order: []string{"m1", "m2", "m3"}, Hosts: map[string]*engine.HostReport{}}
		for _, name := range rep.Order {
			rep.Hosts[name] = &engine.HostReport{Unreachable: slices.Contains(gone, name)}
		}
		return Run{Report: rep, Origin: engine.Origin{Invocation: &engine.Invocation{Playbook: playbook}}}.unreachable()
	}
	require.Empty(t, next("recover"))
	require.Empty(t, next("recover", "m1", "m2", "m3"), "it is the network, or this machine")
	require.Equal(t, "cannot reach m3: start the host or, if it no longer exists, leave it out with --limit '!m3'; it counts towards etcd's quorum until you remove it ('etcdctl member remove')", next("recover", "m3"))
	require.Contains(t, next("recover", "m2", "m3"), "--limit '!m2,!m3'; but etcd needs 2 of these 3 masters for a quorum: with fewer, new certificates cannot restore the cluster; restore a snapshot")
	require.NotContains(t, next("kubelets", "m3"), "quorum")
}

// TestWithout quotes the names of an inventory, which people paste into a shell.
func TestWithout(t *testing.T) {
	require.Equal(t, "--limit '!m1,!m2'", Without([]string{"m1", "m2"}))
	require.Equal(t, `--limit '!m1'\''; reboot; '\'''`, Without([]string{"m1'; reboot; '"}))
}

func TestSummarizeLeft(t *testing.T) {
	var long, many []string
	for i := range 5 {
		long = append(long, fmt.Sprintf("m1/s%d", i), fmt.Sprintf("m2/s%d", i))
	}
	for i := range 10 {
		many = append(many, fmt.Sprintf("m%d/a", i))
	}
	require.Equal(t, "m1/a, m2/b", summarizeLeft([]string{"m1/a", "m2/b"}, display.English))
	require.Equal(t, "m1 from step s0 on (5 steps), m2 from step s0 on (5 steps)", summarizeLeft(long, display.English))
	require.Equal(t, "m0/a, m1/a, m2/a, m3/a, m4/a, m5/a, m6/a, m7/a, and 2 more hosts", summarizeLeft(many, display.English))
}

func TestText(t *testing.T) {
	steps := []Step{{Text: "m1 was left partly changed at step restart: fix it"}, {"then resume the run", "certbook resume 20261124T080000Z-0a1b2c --run-dir /srv/runs"}}
	require.Equal(t, "next: m1 was left partly changed at step restart: fix it\nnext: then resume the run: certbook resume 20261124T080000Z-0a1b2c --run-dir /srv/runs", Text(steps, display.English, 0))
	require.Equal(t, `next: m1 was left partly changed at step
      restart: fix it
next: then resume the run:
      certbook resume 20261124T080000Z-0a1b2c --run-dir /srv/runs`, Text(steps, display.English, 40))
}

// TestFailedHosts names hosts that failed in the same way together.
func TestFailedHosts(t *testing.T) {
	rep := &engine.Report{Run: engine.RunInfo{ID: "R"}, Order: []string{"m1", "m2", "m3", "m4", "m5"}, Hosts: map[string]*engine.HostReport{}, Steps: map[string][]*engine.StepReport{}}
	for _, name := range rep.Order {
		rep.Hosts[name] = &engine.HostReport{Outcome: engine.OutcomePartial, Err: errors.New("broken")}
		rep.Steps[name] = []*engine.StepReport{{ID: "copy", Action: "copy-file", Status: engine.StatusFailed}}
	}
	rep.Steps["m3"] = []*engine.StepReport{{ID: "restart", Action: "restart-container", Status: engine.StatusFailed}}
	rep.Hosts["m4"].Outcome, rep.Hosts["m5"] = engine.OutcomeReverted, &engine.HostReport{}
	require.Equal(t, []Step{
		{Text: "m1, m2 were left partly changed at step copy: check that they are running and fix the problem; the original files are on each host in /var/lib/certbook/replaced/R"},
		{Text: "m3 was left partly changed at step restart: check that it is running and fix the problem; the original files are on that host in /var/lib/certbook/replaced/R; a manifest that was moved away is on that host in /var/lib/certbook/parked/R"},
		{Text: "m4 has no changes left: fix the problem"},
	}, Run{Report: rep}.failedHosts())
}

// unfitError knows a variable with which the run works.
type unfitError struct{ error }

func (unfitError) WayOut() advice.Advice {
	return advice.Advice{Text: "to do it without kubeadm", Set: "signer=certbook"}
}

func TestNextCommandHasTheWayOut(t *testing.T) {
	rep := &engine.Report{Outcome: engine.OutcomeUnchanged, Err: fmt.Errorf("m1: %w", unfitError{errors.New("too old")})}
	run := Run{Report: rep, Origin: engine.Origin{Invocation: &engine.Invocation{Playbook: "renew", Set: []string{"signer=kubeadm", "force=true"}}}}
	require.Equal(t, []Step{{"to do it without kubeadm", "certbook run renew --set signer=certbook --set force=true"}}, run.Next(nil))
}
