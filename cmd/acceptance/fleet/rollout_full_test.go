//go:build full

package fleet_test

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/cli"
	"certbook/cmd/internal/clitest"
)

// A playbook succeeds on the canary, but leaves it without a scheduler.
func TestFleetUnhealthyCanary(t *testing.T) {
	t.Parallel()
	program, err := os.Executable()
	require.NoError(t, err)
	g := gated{t, t.TempDir()}
	boxes, err := cli.DemoFleet(g.dir, program, 3, sandbox.ValidFor)
	require.NoError(t, err)
	clitest.StartSandbox(t, boxes[0])
	manifest := g.path("c1/m1/etc/kubernetes/manifests/kube-scheduler.yaml")
	g.write("p.yaml", "version: 1\nname: p\nplays: [{name: one, hosts: m1, steps: [{id: a, action: run-command, with: {argv: [mv, %s, %s]}}]}]\n", manifest, g.dir)
	r := g.start()
	require.Equal(t, 5, r.Ends(t))
	text := r.Out.String()
	require.Contains(t, text, "c1: m1: kube-scheduler ran before the change, and no longer does")
	require.Contains(t, text, "Of the clusters that are left, c3 expires first: in 4 days")
	require.Less(t, strings.Index(text, "\nc3 "), strings.Index(text, "\nc2 "))
	require.Equal(t, [][]string{{"ok"}, nil, nil}, [][]string{g.runs("c1"), g.runs("c2"), g.runs("c3")})
}

func TestFleetKilled(t *testing.T) {
	t.Parallel()
	g := newGated(t)
	first := g.start()
	gate := g.reached("a")
	first.Interrupts(t, syscall.SIGKILL)
	first.Ends(t)
	_, shown, _ := clitest.Certbook(t, "fleet", "status", g.path("fleet.yaml"), "--run-dir", g.path("runs"))
	require.Contains(t, shown, "1 due, 1 running")
	require.Contains(t, shown, "was cut off")

	second := g.start() // waits for the run, which has survived
	require.Eventually(t, func() bool { return len(g.tasks("a")) >= 2 }, clitest.Patience, clitest.Tick)
	require.NoError(t, gate.Close())
	gate = g.reached("b")
	second.Interrupts(t, syscall.SIGKILL)
	second.Ends(t)
	for _, pid := range g.tasks("b") { // as if the machine had lost power
		require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
	}
	require.NoError(t, gate.Close())
	g.open("b")
	require.NoFileExists(t, g.path("b/last"))
	require.Eventually(t, func() bool {
		_, shown, _ := clitest.Certbook(t, "fleet", "status", g.path("fleet.yaml"), "--run-dir", g.path("runs"))
		return strings.Contains(shown, "1 interrupted, 1 changed")
	}, clitest.Patience, clitest.Tick)

	third := g.start()
	require.Zero(t, third.Ends(t))
	require.Contains(t, third.Out.String(), "2 clusters: 2 changed")
	require.FileExists(t, g.path("b/last"))
	require.Equal(t, [][]string{{"ok"}, {"cut off", "ok"}}, [][]string{g.runs("a"), g.runs("b")})
}
