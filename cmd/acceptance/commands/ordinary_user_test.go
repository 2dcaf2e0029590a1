//go:build full

package commands_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestOrdinaryUser runs tests of this package again as a user who is not root, because the
// whole suite is usually run by root.
func TestOrdinaryUser(t *testing.T) {
	hosttest.Needs(t, "root")
	t.Parallel()
	dir, err := os.MkdirTemp("", "certbook-ordinary-") // t.TempDir is closed to other users
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	const nobody = 65534
	require.NoError(t, os.Chown(dir, nobody, nobody))
	self, err := os.Executable()
	require.NoError(t, err)
	// Another process copies it: ours may start a program while it writes, which keeps the file busy.
	out, err := exec.Command("cp", "--", self, filepath.Join(dir, "test")).CombinedOutput()
	require.NoError(t, err, string(out))

	cmd := exec.Command(filepath.Join(dir, "test"), "-test.v", "-test.run", "^(TestDemo|TestFullOutput|TestInterruptOnce|TestLiveView|TestSecretsPassphrase)$")
	cmd.Dir = dir
	cmd.Env = []string{"HOME=" + dir, "TMPDIR=" + dir, "PATH=" + os.Getenv("PATH"), "CI=true"} // CI: no test is skipped
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	out, err = cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	require.Equal(t, 5, strings.Count(string(out), "\n--- PASS: "), string(out))
}
