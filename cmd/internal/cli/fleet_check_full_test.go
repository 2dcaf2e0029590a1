//go:build full

package cli

import (
	"os"
	"testing"

	"certbook/cmd/certbook/sandbox"

	"github.com/stretchr/testify/require"
)

// A cluster that cannot be checked keeps its last known expiry. After a rollback, that is the old one again.
func TestFleetCheckRemembersARollback(t *testing.T) {
	t.Parallel()
	program, err := os.Executable()
	require.NoError(t, err)
	g := gated{t, t.TempDir()}
	boxes, err := demoFleet(g.dir, program, 1, sandbox.ValidFor)
	require.NoError(t, err)
	startSandbox(t, boxes[0])
	onFleet := func(want int, command string, flags ...string) string {
		// A rollout starts its own program again, so it cannot run in the process of the tests.
		r := prepare(t, append([]string{"fleet", command, g.path("fleet.yaml"), "--run-dir", g.path("runs")}, flags...)...)
		r.starts(t)
		code := r.ends(t)
		require.Equal(t, want, code, "%s%s", r.stdout.String(), r.stderr.String())
		return r.stdout.String()
	}
	onFleet(0, "run", "--yes")
	require.Contains(t, onFleet(0, "report", "-o", "markdown"), "The successful runs renewed 33 certificates.")
	onFleet(0, "rollback", "--yes")
	require.NotContains(t, onFleet(0, "report", "-o", "markdown"), "renewed")

	g.write("c1/inventory.yaml", "%s", "hosts: [")
	require.Regexp(t, `\nc1 +failed +in \d days`, onFleet(1, "check"))
}
