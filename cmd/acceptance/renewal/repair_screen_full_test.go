//go:build full

package renewal_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/node/nodetest"
	"certbook/playbooks/launch"
	"certbook/schema/advice"
)

// TestFramesOfLongCommands watches the progress of each command that works on a cluster, and what a repair says it will do.
func TestFramesOfLongCommands(t *testing.T) {
	e := newEmergency(t)
	var seen []string
	run := func(code int, args ...string) string {
		t.Helper()
		s := e.onTerminal(args...)
		require.Equal(t, code, s.ends(), strings.Join(s.lines(), "\n"))
		seen = append(seen, s.requireFrames()...)
		return s.prose()
	}
	const inventory = "--inventory=inventory.yaml"
	for _, args := range [][]string{{"check", inventory}, {"repair", inventory, "--dry-run"}} {
		release := e.holdUpChecks()
		s := e.onTerminal(args...)
		s.written.Waits(t, "\x1b[?7lcheck") // This is how a frame of a check begins.
		release()
		require.Equal(t, 4, s.ends())
		seen = append(seen, s.requireFrames()...)
	}
	run(0, "plan", "recover", inventory)
	require.Contains(t, run(0, "repair", inventory, "--yes"), "next renewal is due on")

	require.NoError(t, os.Remove(filepath.Join(e.dir, "m2/etc/kubernetes/pki/front-proxy-client.key")))
	day := func(days int) string { return time.Now().UTC().AddDate(0, 0, days).Format(time.DateOnly) }
	nodetest.Put(t, filepath.Join(e.dir, "freeze.yaml"), fmt.Sprintf(`version: 1
name: site
insert:
  - at: before_run
    steps: [{id: window, action: maintenance-window, with: {zone: UTC, freezes: [{from: %s, to: %s, reason: audit}]}}]
`, day(-1), day(2)), 0o600)
	frozen := []string{"repair", inventory, "-f", "freeze.yaml"}
	shown := run(3, append(frozen, "--dry-run")...)
	require.Contains(t, shown, "It will be postponed: change freeze (audit); the maintenance window opens next on")
	require.Contains(t, shown, "Once the maintenance window is open, one command does this")
	mended := run(0, append(frozen, "--yes", "--set", "ignore_window=true")...)
	require.Contains(t, mended, "It changes m2, and ")
	require.NotContains(t, mended, "postponed")

	renewed := run(0, "run", inventory, "--yes", "--limit", "m1", "--set", "force=true", "--set", "names=[front-proxy-client]")
	run(0, "rollback", regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(renewed), "--yes")
	require.Subset(t, seen, []string{"check", "recover", "renew"})
}

// fleetTitle is the first line of a frame of a fleet with one cluster.
var fleetTitle = regexp.MustCompile(`^(looked at [01]|wave \S+) (of 1 cluster|\(1 of 1\): [01] changed, [01] due, 0 put off, 0 failed)$`)

// TestFramesOfFleetCommands requires a frame while the first cluster has not answered yet.
func TestFramesOfFleetCommands(t *testing.T) {
	e := newEmergency(t)
	nodetest.Put(t, filepath.Join(e.dir, "fleet.yaml"), "version: 1\nclusters: [{inventory: inventory.yaml}]\n", 0o600)
	code, output := e.certbook("repair", "--yes")
	require.Zero(t, code, output)
	var seen []string
	for _, command := range []string{"check fleet.yaml", "plan fleet.yaml", "run fleet.yaml --yes --set force=true --set names=[admin.conf]"} {
		release := e.holdUpChecks()
		s := e.onTerminal(strings.Fields("fleet " + command)...)
		s.written.Waits(t, "\x1b[?7llooked at 0 of 1 cluster")
		release()
		require.Zero(t, s.ends(), strings.Join(s.lines(), "\n"))
		seen = s.requireFramesWith(fleetTitle)
	}
	require.Regexp(t, `^wave `, seen[len(seen)-1], "a rollout must show its wave")
}

// holdUpChecks lets the systemctl of m1 wait until release is called. A check would otherwise end before its first frame.
func (e emergency) holdUpChecks() (release func()) {
	program, hold := filepath.Join(e.dir, "m1/usr/bin/systemctl"), filepath.Join(e.TempDir(), "hold")
	nodetest.Put(e.T, hold, "", 0o600)
	wait := fmt.Sprintf("\nwhile [ -e '%s' ]; do sleep 0.05; done\n", hold)
	nodetest.Put(e.T, program, strings.Replace(nodetest.Text(e.T, program), "\n", wait, 1), 0o755)
	return func() { require.NoError(e, os.Remove(hold)) }
}

// TestRepairKeepsRequestsOfWorkersWithItsRuns only loads the step for a worker, whose kubelet the sandbox cannot start.
func TestRepairKeepsRequestsOfWorkersWithItsRuns(t *testing.T) {
	e := newEmergency(t)
	e.addWorker()
	runs := filepath.Join(e.dir, "runs")
	exchange := func(set ...string) (dir any) {
		start := func(ctx context.Context, job *launch.Job, step advice.Step, work launch.Work) (*launch.Result, error) {
			if step.Advice.Playbook != advice.Kubelets {
				return work(ctx, launch.Control{})
			}
			plan, err := job.Compile()
			require.NoError(t, err)
			dir = plan.Hosts["w1"].Vars["exchange"]
			return nil, launch.ErrInterrupted
		}
		o := launch.Options{RunDir: runs, Yes: true}
		o.Inventory, o.Sandbox, o.Set = e.inventory, e.dir, set
		_, err := launch.New(o).Repair(t.Context(), launch.RepairControl{Start: start})
		require.ErrorIs(t, err, launch.ErrInterrupted)
		return dir
	}
	require.Equal(t, filepath.Join(runs, "requests"), exchange())
	require.Equal(t, "mine", exchange("exchange=mine"))
}

// TestScreenOfRepair has a person at a small terminal, after everything has expired.
func TestScreenOfRepair(t *testing.T) {
	e := newEmergency(t)
	for _, language := range []string{"en", "ko"} {
		alone := e.onTerminal("repair", "--root", "m1", "--lang", language)
		alone.requireOneScreen()
		alone.terminal.Types(t, "no\n")
		require.Equal(t, 1, alone.ends())
		require.NotRegexp(t, `all masters|모든 마스터|(changes|대상:) localhost`, alone.prose())
	}

	e.addWorker()
	s := e.onTerminal("repair", "-i", "inventory.yaml")
	s.requireOneScreen()
	require.Contains(t, s.prose(), "certbook run kubelets")
	s.terminal.Types(t, "no\n")
	require.Equal(t, 1, s.ends())
	s.requireFrames()
}
