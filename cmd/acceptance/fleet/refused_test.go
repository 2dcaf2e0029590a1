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

// expiredFleet returns a fleet with the expired clusters c1 and c2 in some waves, and an overlay that a timer refuses.
func expiredFleet(t *testing.T, waves string) gated {
	t.Helper()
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
waves: %s`, boxes[0].Inventory(), boxes[1].Inventory(), waves)
	g.write("ask.yaml", withQuestion, "Go")
	return g
}

// timer runs the fleet's timer with auto_recover, and returns its errors.
func (g gated) timer(t *testing.T, code int, flags ...string) string {
	t.Helper()
	args := []string{"fleet", "run", g.path("fleet.yaml"), "--set", "auto_recover=true", "--unattended", "--run-dir", g.path("runs")}
	timer := clitest.Start(t, append(args, flags...)...)
	require.Equal(t, code, timer.Ends(t), timer.Errors.String())
	return timer.Errors.String()
}

func TestRefusedTimerRecoversTheClustersThatNeedNoApproval(t *testing.T) {
	t.Parallel()
	g := expiredFleet(t, "[{name: first, selector: {name: c1}}, {name: rest, approval: true}]")
	said := g.timer(t, 2, "-f", g.path("ask.yaml"), "--metrics", g.path("m.prom"))
	require.Contains(t, said, "nobody can answer the question of the step ask")
	require.Contains(t, said, "c1: its certificates had expired, and run ")
	require.Contains(t, said, "c2: its certificates have expired, but the wave rest needs an approval")
	for cluster, isValid := range map[string]bool{"c1": true, "c2": false} {
		pki := g.path(cluster + "/m1/etc/kubernetes/pki")
		require.Equal(t, isValid, clitest.OpenSSLAccepts(t, pki+"/ca.crt", pki+"/apiserver.crt", 300), cluster)
	}
	metrics := nodetest.Text(t, g.path("m.prom"))
	require.Regexp(t, `cluster_name="c1".*state="(fine|attention)"`, metrics)
	require.Regexp(t, `cluster_name="c2".*state="urgent"`, metrics)
	require.Regexp(t, `(?m)^certbook_fleet_start_success\S* 0$`, metrics)
}

const failsLate = "version: 1\ninsert: [{after: verify, steps: [{id: smoke, action: run-command, with: {argv: ['%s']}}]}]"

func TestRefusedTimerStopsAtAFailedCanary(t *testing.T) {
	t.Parallel()
	g := expiredFleet(t, "[{name: first, selector: {name: c1}}, {name: rest}]")
	g.write("smoke.yaml", failsLate, "false")
	g.timer(t, 5, "-f", g.path("smoke.yaml"), "-f", g.path("ask.yaml"))
	require.Empty(t, g.runs("c2"))
}

func TestRefusedTimerRespectsAHalt(t *testing.T) {
	t.Parallel()
	g := expiredFleet(t, "[{name: first, selector: {name: c1}}, {name: rest}]")
	g.write("smoke.yaml", failsLate, "false")
	g.timer(t, 5, "-f", g.path("smoke.yaml"))
	require.Contains(t, g.timer(t, 2, "-f", g.path("ask.yaml")), "c2: its certificates have expired, but the rollout has halted")
	require.Empty(t, g.runs("c2"))
}

func TestRefusedTimerTriesAnExpiredCanaryAgain(t *testing.T) {
	t.Parallel()
	g := expiredFleet(t, "[{name: first, selector: {name: c1}}, {name: rest}]")
	g.write("broken.yaml", "version: 1\ninsert: [{before: backup_kubernetes, steps: [{id: broken, action: run-command, with: {argv: ['%s'], harmless: true}}]}]", "false")
	g.timer(t, 1, "-f", g.path("broken.yaml"))
	require.Contains(t, g.timer(t, 2, "-f", g.path("ask.yaml")), "c2: its certificates had expired, and run ")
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
