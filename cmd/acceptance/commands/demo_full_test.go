//go:build full

package commands_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestDemoNoexec refuses a directory in which the emulated commands could not hide the real ones.
func TestDemoNoexec(t *testing.T) {
	t.Parallel()
	hosttest.Needs(t, "root", "unshare", "mount")
	outside, err := os.Readlink("/proc/self/ns/mnt")
	require.NoError(t, err)
	const script = `[ "$(readlink /proc/self/ns/mnt)" != "$1" ] && mount -t tmpfs -o noexec tests "$2" && TMPDIR=$2 exec certbook demo`
	out, err := exec.CommandContext(t.Context(), "unshare", "-m", "--propagation", "private", "sh", "-c", script, "sh", outside, t.TempDir()).CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "runs no programs (noexec); choose another directory with --keep")
}

// TestDemoInterrupted stops the demo with Ctrl-C during the renewal.
func TestDemoInterrupted(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "sandbox")
	d := clitest.Prepare(t, "demo", "--keep", dir)
	d.Env = append(os.Environ(), "CERTBOOK_PROGRESS=plain")
	d.Starts(t)
	d.Errors.Waits(t, "  m1  renew                  changing")
	require.NotEmpty(t, processes(t, dir), "this test looks at the right processes")
	// Not its process group: a command that is just being started is in that for a
	// moment, and would end before it has begun.
	require.NoError(t, d.Process.Signal(syscall.SIGINT))
	require.Equal(t, 130, d.Ends(t))
	require.Regexp(t, `  m1  renew                  changed`, d.Errors.String())
	require.Regexp(t, `certbook: interrupted\nnext: finish the run: `, d.Errors.String())
	require.Regexp(t, `(?m)^m1: (partly changed|renewed, .*)\nm2, m3: not started$`, d.Out.String())
	require.NotContains(t, d.Out.String(), "# All certificates are valid for a year.")
	code, out, _ := clitest.Certbook(t, "audit", "verify", "--run-dir", filepath.Join(dir, "runs"))
	require.Zero(t, code)
	require.Contains(t, out, " of renew: interrupted\n")
	require.Empty(t, processes(t, dir))
}
