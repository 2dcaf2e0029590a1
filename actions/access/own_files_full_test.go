//go:build full

package access

import (
	"os"
	"os/user"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine/system"

	"github.com/stretchr/testify/require"
)

func TestOwnFilesUnderSudo(t *testing.T) {
	nodetest.NeedRoot(t)
	root, err := user.LookupId("0")
	require.NoError(t, err)
	home := t.TempDir()
	for name, value := range map[string]string{"KUBECONFIG": "", "HOME": root.HomeDir, "SUDO_UID": "64242", "SUDO_GID": "64243", "SUDO_HOME": home} {
		t.Setenv(name, value)
	}
	callers := filepath.Join(home, ".kube", "config")

	_, err = file{name: callers}.save([]byte("kind: Config\n"), time.Now())
	require.NoError(t, err)
	old, err := file{name: callers, stored: []byte("kind: Config\n")}.save([]byte("kind: Config\nusers: []\n"), time.Now())
	require.NoError(t, err)
	for _, name := range []string{filepath.Dir(callers), callers, old} {
		info, err := os.Stat(name)
		require.NoError(t, err)
		uid, gid, _ := system.Owner(info)
		require.Equal(t, []int{64242, 64243}, []int{uid, gid}, name)
	}
	require.Equal(t, []string{callers}, OwnFiles())

	chosen := t.TempDir()
	t.Setenv("HOME", chosen)
	require.Equal(t, []string{filepath.Join(chosen, ".kube", "config")}, OwnFiles())
	t.Setenv("KUBECONFIG", "/a")
	require.Equal(t, []string{"/a"}, OwnFiles())
}
