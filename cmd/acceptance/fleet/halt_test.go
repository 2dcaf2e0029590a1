//go:build full

package fleet_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/cli"
	"certbook/cmd/internal/clitest"
)

// newSandboxFleet returns a fleet of sandboxes whose components run. c1 is the canary.
func newSandboxFleet(t *testing.T, clusters int) gated {
	t.Helper()
	program, err := os.Executable()
	require.NoError(t, err)
	g := gated{t, t.TempDir()}
	boxes, err := cli.DemoFleet(g.dir, program, clusters, sandbox.ValidFor)
	require.NoError(t, err)
	for _, box := range boxes {
		clitest.StartSandbox(t, box)
	}
	return g
}

// exits runs certbook on the fleet's run directory, and returns what it has printed to stdout.
func (g gated) exits(want int, args ...string) string {
	g.Helper()
	r := clitest.Prepare(g.T, append(args, "--run-dir", g.path("runs"))...)
	r.Env = append(os.Environ(), "CERTBOOK_SANDBOX="+g.dir)
	r.Starts(g.T)
	require.Equal(g, want, r.Ends(g.T), "%v:\n%s\n%s", args, r.Out.String(), r.Errors.String())
	return r.Out.String()
}

// A person puts the manifest back that the playbook has destroyed. The canary is healthy then, but not
// with the change, so it must not open the next wave.
func TestFleetCanaryThatWasRepairedByHandProvesNothing(t *testing.T) {
	t.Parallel()
	g := newSandboxFleet(t, 2)
	const manifest = "/etc/kubernetes/manifests/kube-scheduler.yaml"
	original, err := os.ReadFile(g.path("c1/m1" + manifest))
	require.NoError(t, err)
	g.write("p.yaml", "version: 1\nname: p\nplays: [{name: one, hosts: m1, steps: [{id: a, action: write-file, with: {dest: %s, text: '# gone'}}]}]\n", manifest)
	g.write("ready.yaml", "version: 1\nname: ready\nplays: [{name: one, hosts: m1, steps: [{id: a, action: wait-ready, with: {within: %s}}]}]\n", "3m")
	rollOut := []string{"fleet", "run", g.path("fleet.yaml"), g.path("p.yaml"), "--yes"}
	g.exits(5, rollOut...)

	g.write("c1/m1"+manifest, "%s", original)
	g.exits(0, "run", g.path("ready.yaml"), "-i", g.path("c1/inventory.yaml"), "--yes")
	require.Contains(t, g.exits(1, rollOut...), "its change is no longer in place")
	g.exits(5, rollOut...)
	require.Equal(t, [][]string{{"ok", "ok"}, nil}, [][]string{g.runs("c1"), g.runs("c2")})
}

func TestFleetRotationWaitsForTheDrop(t *testing.T) {
	t.Parallel()
	g := newSandboxFleet(t, 1)
	g.exits(0, "fleet", "run", g.path("fleet.yaml"), "--yes")
	text := g.exits(3, "fleet", "run", g.path("fleet.yaml"), "rotate-sa-key", "--set", "stage=sign", "--yes")
	require.NotContains(t, text, "is complete")
	require.Contains(t, g.exits(3, "fleet", "status", g.path("fleet.yaml"), "-o", "json"), `"next_stage": "drop"`)

	advice := regexp.MustCompile(`drop the old keys:\s+certbook (.*)`).FindStringSubmatch(text)
	require.NotNil(t, advice, text)
	require.Contains(t, g.exits(0, strings.Fields(advice[1])...), "is complete")
}
