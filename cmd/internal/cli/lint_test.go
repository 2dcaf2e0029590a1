package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLintTakesAnEmptyGroupAsAbsent(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "hosts.ini")
	require.NoError(t, os.WriteFile(file, []byte("[masters]\nm1 ansible_host=192.0.2.1\n\n[workers]\n\n[etcd]\n"), 0o600))
	code, stdout, stderr := certbook(t, "lint", "-i", file)
	require.Zero(t, code, stderr)
	require.Contains(t, stdout, "renew: ok")
	require.NotContains(t, stdout, "kubelets")
}
