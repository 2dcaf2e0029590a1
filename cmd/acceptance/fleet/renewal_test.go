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

func TestRolloutRenewsEveryCluster(t *testing.T) {
	t.Parallel()
	program, err := os.Executable()
	require.NoError(t, err)
	g := gated{t, t.TempDir()}
	boxes, err := cli.DemoFleet(g.dir, program, 2, sandbox.ValidFor)
	require.NoError(t, err)
	for _, box := range boxes {
		clitest.StartSandbox(t, box)
	}

	rollout := clitest.Start(t, "fleet", "run", g.path("fleet.yaml"), "--yes", "--run-dir", g.path("runs"))
	require.Zero(t, rollout.Ends(t))
	for _, cluster := range []string{"c1", "c2"} {
		for _, master := range clitest.SandboxMasters {
			pki := g.path(cluster + "/" + master + "/etc/kubernetes/pki")
			require.True(t, clitest.OpenSSLAccepts(t, pki+"/ca.crt", pki+"/apiserver.crt", 300), "%s of %s", master,
				cluster)
		}
		require.Equal(t, []string{"ok"}, g.runs(cluster))
	}
}
