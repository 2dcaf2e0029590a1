//go:build full

package host_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

// requireUnfit requires that the check of a host and the start of a run fail with the same reason.
func requireUnfit(t *testing.T, h *host.Host, reason string) {
	t.Helper()
	require.ErrorContains(t, h.CheckFit(t.Context()), reason)
	_, err := h.Lock(t.Context(), engine.Holder{}, nil)
	require.ErrorContains(t, err, reason)
	h.PrepareLock(t.Context(), engine.Holder{})
	_, err = h.Lock(t.Context(), engine.Holder{}, nil)
	require.ErrorContains(t, err, reason)
}

func TestBusyboxOnThisMachine(t *testing.T) {
	t.Parallel()
	hosttest.Needs(t, "busybox")
	busybox, err := exec.LookPath("busybox")
	require.NoError(t, err)
	root := t.TempDir()
	h, err := host.Local(t.Context(), host.LocalOptions{Root: root})
	require.NoError(t, err)
	defer h.Close()
	require.NoError(t, h.CheckFit(t.Context()))

	require.NoError(t, os.Mkdir(root+"/bin", 0o755))
	require.NoError(t, os.Symlink(busybox, root+"/bin/timeout"))
	requireUnfit(t, h, "the host has only busybox's version of timeout, which lacks options that a run needs; install coreutils")
	require.NoDirExists(t, root+"/var", "nothing was changed")
}

// TestDiskOfTheLock mounts small file systems in the namespace of a test server.
func TestDiskOfTheLock(t *testing.T) {
	t.Parallel()
	s := hosttest.SSHD(t, hosttest.SSHDOptions{HostKeys: []string{"ed25519"}})
	h := dialled(t, s.Options())
	ours, err := os.Readlink("/proc/self/ns/mnt")
	require.NoError(t, err)
	theirs, err := h.Exec(t.Context(), engine.Command{Argv: []string{"readlink", "/proc/self/ns/mnt"}})
	require.NoError(t, err)
	require.NotEqual(t, ours+"\n", string(theirs.Stdout))
	mount := func(options string) {
		_, err := h.Exec(t.Context(), engine.Command{Argv: []string{"mount", "-t", "tmpfs", "-o", options, "test", engine.LockDir}})
		require.NoError(t, err)
	}
	dir := filepath.Join("/proc", strconv.Itoa(s.Pid()), "root", engine.LockDir)

	mount("size=8k")
	require.NoError(t, h.CheckFit(t.Context()), "there is room to delete old backups")
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
	require.NoError(t, os.WriteFile(dir+"/filler", make([]byte, 8<<10), 0o600))
	requireUnfit(t, h, "the disk of /var/lib/certbook is full (No space left on device); delete files there")

	mount("nr_inodes=1")
	requireUnfit(t, h, "the disk of /var/lib/certbook is full")
	mount("ro")
	requireUnfit(t, h, "cannot write to /var/lib/certbook (Read-only file system)")
}
