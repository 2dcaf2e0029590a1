//go:build full

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestSign verifies the checksums of a release as SECURITY.md says.
func TestSign(t *testing.T) {
	if _, err := exec.LookPath("ssh-keygen"); err != nil && os.Getenv("CI") == "" {
		t.Skip("needs ssh-keygen")
	}
	t.Chdir(t.TempDir())
	require.NoError(t, exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "key").Run())
	public, err := os.ReadFile("key.pub")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile("allowed_signers", append([]byte("certbook "), public...), 0o600))
	require.NoError(t, os.Mkdir("dist", 0o700))
	require.NoError(t, os.WriteFile("dist/certbook", []byte("a program"), 0o600))
	require.NoError(t, checksums("dist"))
	require.NoError(t, sign(filepath.Join("dist", sums), "key"))

	verify := func() error {
		return exec.Command("sh", "-c", "cd dist && sha256sum --quiet -c SHA256SUMS && ssh-keygen -Y verify -f ../allowed_signers -I certbook -n file -s SHA256SUMS.sig <SHA256SUMS").Run()
	}
	require.NoError(t, verify())
	require.NoError(t, os.WriteFile("dist/certbook", []byte("another program"), 0o600))
	require.Error(t, verify())
	require.NoError(t, os.Remove("dist/SHA256SUMS.sig"))
	require.NoError(t, checksums("dist"))
	require.Error(t, verify(), "without a signature")
}
