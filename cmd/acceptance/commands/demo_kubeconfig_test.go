//go:build full

package commands_test

import (
	"os"
	"path/filepath"
	"testing"

	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestDemoMakesKubeconfigs leaves it to gen-kubeconfig to judge the name, the groups, the key and the CA.
func TestDemoMakesKubeconfigs(t *testing.T) {
	t.Parallel()
	program, err := os.Executable()
	require.NoError(t, err)
	dir := filepath.Join(t.TempDir(), "sandbox")
	box, err := sandbox.New(dir, program, sandbox.ValidFor)
	require.NoError(t, err)
	playbook := filepath.Join(dir, "ci.yaml")
	require.NoError(t, os.WriteFile(playbook, []byte(`version: 1
name: ci
plays:
- {name: ci, hosts: m1, steps: [{id: ci, action: gen-kubeconfig, with: {name: ci, client_name: ci, organizations: [deployers]}}]}
`), 0o600))
	code, _, stderr := clitest.Certbook(t, "run", playbook, "-i", box.Inventory(), "--yes", "--run-dir", t.TempDir())
	require.Zero(t, code, stderr)
	made, err := os.ReadFile(filepath.Join(dir, "m1/etc/kubernetes/ci.conf"))
	require.NoError(t, err)
	require.Contains(t, string(made), "current-context: ci@kubernetes")
}
