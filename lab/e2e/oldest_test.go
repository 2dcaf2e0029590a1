//go:build e2e

package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/binaries"
	"certbook/lab/cluster"
)

// TestOldestPrograms renews, rolls back and repairs Kubernetes 1.20 on docker, with the oldest packaged programs and
// a stand-in for the systemctl of CentOS 7.
func TestOldestPrograms(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs micromamba and a lab of its own: make e2e-all")
	}
	on(t, cluster.Options{Masters: 1, Version: "1.20.3"})
	runtime, _ := lab.Software()
	require.Contains(t, runtime, "docker")
	t.Cleanup(func() { changeOldestPrograms(t, "remove") }) // A reset of the lab would keep them.

	require.NoError(t, lab.Expire(t.Context(), 24*time.Hour, lab.Nodes...))
	changeOldestPrograms(t, "install")
	requireOldestPrograms(t)
	due := serials(t)
	renewal := succeeds(t)
	requireServed(t, due)
	requireWorks(t)

	code, stdout, stderr, rollbackTook := call(t, "rollback", renewal.Run, "--yes", "--run-dir", runDir)
	require.Zero(t, code, stdout+stderr)
	require.Equal(t, due, serials(t))
	requireServesDisk(t)
	requireWorks(t)

	require.NoError(t, lab.Expire(t.Context(), -time.Minute, lab.Nodes...))
	reboot(t, lab.Nodes...)
	_, err := lab.Kubectl(t.Context(), "get", "nodes", "--request-timeout=2s")
	require.Error(t, err, "the API must be gone")
	expired := serials(t)
	code, stdout, stderr, repairTook := call(t, "repair", "-i", lab.Path("inventory.yaml"), "--yes", "--run-dir", runDir)
	require.Zero(t, code, stdout+stderr)
	requireServed(t, expired)
	requireWorks(t)
	requireOldestPrograms(t)
	figures(t, "renewal %.0f s, rollback %.0f s, repair %.0f s",
		renewal.took.Seconds(), rollbackTook.Seconds(), repairTook.Seconds())
}

// changeOldestPrograms runs lab/oldest/nodes.sh for all nodes. The verb is install or remove.
func changeOldestPrograms(t *testing.T, verb string) {
	t.Helper()
	cache, err := binaries.Cache()
	require.NoError(t, err)
	script := exec.Command("sh", "../oldest/nodes.sh", verb, filepath.Join(cache, "oldest"))
	for _, n := range everyNode() {
		script.Args = append(script.Args, n.Host)
	}
	script.Env = append(os.Environ(), "DOCKER_HOST="+lab.DockerHost())
	said, err := script.CombinedOutput()
	require.NoError(t, err, "%s", said)
}

// requireOldestPrograms lets a playbook ask for the programs, so that it finds the same ones as a renewal.
func requireOldestPrograms(t *testing.T) {
	t.Helper()
	script, err := os.ReadFile("../oldest/verify.sh")
	require.NoError(t, err)
	playbook := filepath.Join(t.TempDir(), "programs.yaml")
	require.NoError(t, os.WriteFile(playbook, fmt.Appendf(nil, `version: 1
name: programs
plays:
  - name: programs
    hosts: masters
    steps:
      - {id: versions, action: run-command, with: {argv: [sh, -s], stdin: %q, harmless: true}}
      - {id: systemd, action: run-command, with: {argv: [sh, -c, "! systemctl show -p InvocationID kubelet"], harmless: true}}
`, script), 0o600))
	succeeds(t, playbook)
}
