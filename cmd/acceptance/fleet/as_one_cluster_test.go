//go:build full

package fleet_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/node/nodetest"
	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/cli"
	"certbook/cmd/internal/clitest"
)

// These tests show that a fleet says about a cluster what Certbook says about that cluster alone.

// fleetOfOne starts a fleet with the cluster c1, whose certificates are valid for some time.
func fleetOfOne(t *testing.T, validFor time.Duration) gated {
	t.Helper()
	program, err := os.Executable()
	require.NoError(t, err)
	g := gated{t, t.TempDir()}
	boxes, err := cli.DemoFleet(g.dir, program, 1, validFor)
	require.NoError(t, err)
	clitest.StartSandbox(t, boxes[0])
	g.write("fleet.yaml", "%s", "{version: 1, retries: 0, clusters: [{name: c1, inventory: c1/inventory.yaml, overlays: [site.yaml]}]}")
	g.write("site.yaml", "%s", "{version: 1, vars: {renew_before: 31d}}")
	return g
}

// ends runs a command in a process of its own, as a rollout needs it, and returns its output.
func ends(t *testing.T, want int, args ...string) string {
	t.Helper()
	r := clitest.Prepare(t, args...)
	r.Starts(t)
	code := r.Ends(t)
	require.Equal(t, want, code, "%s%s", r.Out.String(), r.Errors.String())
	return r.Out.String()
}

func TestPostponedClusterIsUrgentInAFleetToo(t *testing.T) {
	t.Parallel()
	g := fleetOfOne(t, sandbox.ValidFor)
	for step, want := range map[string]string{
		"action: maintenance-window, with: {zone: UTC, freezes: [{from: 2026-01-01, to: 2099-01-01}]}": "certificates expire before then",
		"action: postpone, with: {reason: closed}":                                                     "less than 10d left",
	} {
		g.write("site.yaml", "{version: 1, insert: [{at: before_run, steps: [{id: hold, %s}]}]}", step)
		ends(t, 4, "run", "--unattended", "-i", g.path("c1/inventory.yaml"), "-f", g.path("site.yaml"), "--run-dir", g.path("alone"))
		require.Contains(t, ends(t, 4, "fleet", "run", g.path("fleet.yaml"), "--unattended", "--run-dir", g.path("runs")), want)
	}
}

func TestTimerOfAFleetFailsEveryNightInTheLastDays(t *testing.T) {
	t.Parallel()
	g := fleetOfOne(t, sandbox.ValidFor)
	sent, notify := clitest.NotifyChannel(t)
	onFleet := func(want int, verb string, flags ...string) string {
		return ends(t, want, append([]string{"fleet", verb, g.path("fleet.yaml"), "--run-dir", g.path("runs")}, flags...)...)
	}
	failsTonight := func(flags ...string) {
		require.Contains(t, onFleet(4, "run", append(flags, "--unattended", "--notify", notify)...), "less than 10d left")
		require.Contains(t, nodetest.Text(t, sent), `"about":["failed"`)
		require.NoError(t, os.Remove(sent))
	}
	g.write("fleet.yaml", "%s", "{version: 1, waves: [{name: all, approval: true}], clusters: [{name: c1, inventory: c1/inventory.yaml, overlays: [site.yaml]}]}")
	g.write("site.yaml", "%s", "{version: 1, vars: {names: [apiserver]}}")
	failsTonight() // Nobody has approved the wave.
	failsTonight("--approve", "all")
	failsTonight()
	onFleet(3, "status")
	onFleet(3, "check")
}

func TestTimerOfAFleetForgetsTheLastDaysOfAClusterWhoseRunHasOutlivedIt(t *testing.T) {
	t.Parallel()
	g := fleetOfOne(t, sandbox.ValidFor)
	timer := []string{"fleet", "run", g.path("fleet.yaml"), "--unattended", "--run-dir", g.path("runs")}
	taskHas := func(field string) func() bool {
		return func() bool {
			files, _ := filepath.Glob(g.path("runs/fleets/*/clusters/c1/tasks/*.json"))
			return len(files) == 1 && strings.Contains(nodetest.Text(t, files[0]), field)
		}
	}
	killed := clitest.Start(t, timer...)
	require.Eventually(t, taskHas(`"run":`), clitest.Patience, clitest.Tick)
	killed.Interrupts(t, syscall.SIGKILL)
	killed.Ends(t)
	require.Eventually(t, taskHas(`"report":`), clitest.Patience, clitest.Tick)

	require.NotContains(t, ends(t, 0, timer...), "less than 10d left")
}

func TestTimerOfAFleetNamesTheProcessesWithOldCertificates(t *testing.T) {
	t.Parallel()
	g := fleetOfOne(t, sandbox.ValidFor)
	g.write("site.yaml", "%s", "{version: 1, vars: {restart: none, verify_served: false}}")
	text := ends(t, 4, "fleet", "run", g.path("fleet.yaml"), "--unattended", "--all", "--run-dir", g.path("runs"))
	require.Contains(t, text, "must be restarted: kube-controller-manager, kube-scheduler")
	require.Contains(t, text, "The rollout of renew is complete.")
}

func TestFleetAdvisesTheRepairOfAnExpiredCluster(t *testing.T) {
	t.Parallel()
	g := fleetOfOne(t, -24*time.Hour)
	onFleet := func(want int, args ...string) string {
		return ends(t, want, append([]string{"fleet", args[0], g.path("fleet.yaml"), "--run-dir", g.path("runs")}, args[1:]...)...)
	}
	repair := regexp.MustCompile(`certbook (repair .*)`)
	advised := repair.FindStringSubmatch(onFleet(4, "check"))
	require.NotNil(t, advised)
	require.Contains(t, advised[1], "-f "+g.path("site.yaml"))
	require.Contains(t, onFleet(1, "run", "recover", "--yes"), advised[0])

	ends(t, 0, append(strings.Fields(advised[1]), "--yes")...)
	require.NotContains(t, onFleet(3, "status"), "urgent", "The fleet finds the run of the repair.")
}
