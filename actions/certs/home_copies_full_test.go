//go:build full

package certs

import (
	"os"
	"testing"

	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// TestHomesAreNotOpenedByRoot has a user with a link instead of the directory .kube. Opening
// its target as root would hang (/proc/kmsg), or have side effects (/dev/watchdog).
func TestHomesAreNotOpenedByRoot(t *testing.T) {
	nodetest.NeedRoot(t)
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/etc/root's"), "root's", 0o600)
	nodetest.Put(t, at("/root/.kube/config"), "its own", 0o600)
	require.NoError(t, os.Chmod(at("/root"), 0o700))
	for home, owner := range map[string]int{"/home/user": nodetest.Mail, "/home/shared": 0} {
		require.NoError(t, os.MkdirAll(at(home), 0o755))
		require.NoError(t, os.Chown(at(home), owner, owner))
	}
	require.NoError(t, os.Symlink("../../etc/root's", at("/home/user/.kube")))
	require.NoError(t, os.Chmod(at("/home/shared"), 0o777|os.ModeSticky))
	require.NoError(t, os.Mkdir(at("/home/shared/.kube"), 0o755))
	require.NoError(t, os.Symlink("../../../etc/root's", at("/home/shared/.kube/config")))
	watch, err := unix.InotifyInit1(unix.IN_NONBLOCK)
	require.NoError(t, err)
	defer unix.Close(watch)
	_, err = unix.InotifyAddWatch(watch, at("/etc/root's"), unix.IN_OPEN)
	require.NoError(t, err)

	files, err := homeConfigs(t.Context(), h, []string{"/root", "/home/*"})
	require.NoError(t, err)
	require.Len(t, files, 1)
	require.Equal(t, "/root/.kube/config", files[0].Path)
	_, err = unix.Read(watch, make([]byte, 4096))
	require.ErrorIs(t, err, unix.EAGAIN, "root has opened it")
}
