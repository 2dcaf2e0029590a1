//go:build full

package fleet_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const overwritesAFile = "version: 1\nname: p\nplays: [{name: one, hosts: m1, steps: [{id: a, action: write-file, with: {dest: %s, text: %s}}]}]\n"

// The processes read these files only when they start, so they go on running.
func TestFleetCanaryWithADamagedFile(t *testing.T) {
	t.Parallel()
	g := newSandboxFleet(t, 3)
	rollOut := []string{"fleet", "run", g.path("fleet.yaml"), g.path("p.yaml"), "--yes"}
	g.write("p.yaml", overwritesAFile, "/etc/kubernetes/pki/sa.key", "broken")
	require.Contains(t, g.exits(5, rollOut...), "c1: m1: /etc/kubernetes/pki/sa.key has no readable private key")
	require.Contains(t, g.exits(3, "fleet", "check", g.path("fleet.yaml"), "--all"), "sa.key has no readable private key")

	// The dismissed cluster cannot get worse, so the next one has to stand in for it.
	g.write("p.yaml", overwritesAFile, "/etc/kubernetes/pki/sa.key", "broken2")
	require.Contains(t, g.exits(5, append(rollOut, "--dismiss", "c1", "--all")...), "c1: it was already damaged")
	require.Equal(t, [][]string{nil, {"ok"}}, [][]string{g.runs("c2"), g.runs("c3")})
}
