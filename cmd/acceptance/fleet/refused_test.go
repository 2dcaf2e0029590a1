//go:build full

package fleet_test

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/cli"
	"certbook/cmd/internal/clitest"
)

const withQuestion = "version: 1\ninsert: [{at: before_run, steps: [{id: ask, action: confirm, with: {message: %s}}]}]"

func TestRefusedTimerRecoversTheClustersThatNeedNoApproval(t *testing.T) {
	t.Parallel()
	program, err := os.Executable()
	require.NoError(t, err)
	g := gated{t, t.TempDir()}
	boxes, err := cli.DemoFleet(g.dir, program, 2, -26*time.Hour)
	require.NoError(t, err)
	for i, cluster := range []string{"c1", "c2"} {
		for _, master := range clitest.SandboxMasters { // The sandbox's kubectl would always answer.
			root := g.path(cluster + "/" + master)
			nodetest.Put(t, root+"/usr/local/bin/kubectl", "#!/bin/sh\nopenssl x509 -noout -checkend 0 -in "+root+"/etc/kubernetes/pki/apiserver.crt >&2 &&\n"+
				"exec "+root+"/usr/bin/kubectl \"$@\"\n", 0o755)
		}
		clitest.StartSandbox(t, boxes[i])
	}
	g.write("fleet.yaml", `version: 1
clusters: [{name: c1, inventory: %s}, {name: c2, inventory: %s}]
waves: [{name: first, selector: {name: c1}}, {name: rest, approval: true}]`, boxes[0].Inventory(), boxes[1].Inventory())
	g.write("ask.yaml", withQuestion, "Go")

	timer := clitest.Start(t, "fleet", "run", g.path("fleet.yaml"), "-f", g.path("ask.yaml"), "--set", "auto_recover=true", "--unattended", "--run-dir", g.path("runs"))
	require.Equal(t, 2, timer.Ends(t))
	require.Contains(t, timer.Errors.String(), "nobody can answer the question of the step ask")
	require.Contains(t, timer.Errors.String(), "c1: its certificates had expired, and run ")
	for cluster, isValid := range map[string]bool{"c1": true, "c2": false} {
		pki := g.path(cluster + "/m1/etc/kubernetes/pki")
		require.Equal(t, isValid, clitest.OpenSSLAccepts(t, pki+"/ca.crt", pki+"/apiserver.crt", 300), cluster)
	}
}

func TestYesAnswersTheQuestionsOfARollout(t *testing.T) {
	t.Parallel()
	program, err := os.Executable()
	require.NoError(t, err)
	g := gated{t, t.TempDir()}
	boxes, err := cli.DemoFleet(g.dir, program, 1, 9*24*time.Hour)
	require.NoError(t, err)
	clitest.StartSandbox(t, boxes[0])
	g.write("ask.yaml", withQuestion, "Go")

	rollout := clitest.Start(t, "fleet", "run", g.path("fleet.yaml"), "-f", g.path("ask.yaml"), "--yes", "--run-dir", g.path("runs"))
	require.Zero(t, rollout.Ends(t))
	require.Equal(t, []string{"ok"}, g.runs("c1"))
}
