//go:build full

package fleet_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/cli"
	"certbook/cmd/internal/clitest"
)

// A cluster that cannot be checked keeps its last known expiry. After a rollback, that is the old one again.
func TestFleetCheckRemembersARollback(t *testing.T) {
	t.Parallel()
	program, err := os.Executable()
	require.NoError(t, err)
	g := gated{t, t.TempDir()}
	boxes, err := cli.DemoFleet(g.dir, program, 1, sandbox.ValidFor)
	require.NoError(t, err)
	clitest.StartSandbox(t, boxes[0])
	onFleet := func(want int, command string, flags ...string) string {
		// A rollout starts its own program again, so it cannot run in the process of the tests.
		r := clitest.Prepare(t, append([]string{"fleet", command, g.path("fleet.yaml"), "--run-dir", g.path("runs")}, flags...)...)
		r.Starts(t)
		code := r.Ends(t)
		require.Equal(t, want, code, "%s%s", r.Out.String(), r.Errors.String())
		return r.Out.String()
	}
	onFleet(0, "run", "--yes")
	require.Contains(t, onFleet(0, "report", "-o", "markdown"), "The successful runs renewed 33 certificates.")
	onFleet(0, "rollback", "--yes")
	require.NotContains(t, onFleet(0, "report", "-o", "markdown"), "renewed")

	g.write("c1/inventory.yaml", "%s", "hosts: [")
	require.Regexp(t, `\nc1 +failed +in \d days`, onFleet(1, "check"))
}
