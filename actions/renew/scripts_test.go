package renew

import (
	"os"
	"path"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestImmutable has a file that is immutable according to lsattr.
func TestImmutable(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/usr/bin/lsattr"), `#!/bin/sh
shift 2
for f; do
	case $f in
	*/ca.crt) echo "----i---------e------- $f" ;;
	*) echo "--------------e------- $f" ;;
	esac
done
`, 0o755)
	require.NoError(t, immutable(t.Context(), h, []string{"/pki/a.crt", "/pki/i.key"}))
	err := immutable(t.Context(), h, []string{"/pki/a.crt", "/pki/ca.crt"})
	require.ErrorContains(t, err, "cannot replace "+at("/pki/ca.crt")+": immutable by chattr")
}

// TestRotatingLink changes the link that the kubelet rotates to a new pair, and back.
func TestRotatingLink(t *testing.T) {
	h, at := nodetest.TempHost(t)
	const link, pem = "/pki/kubelet-client-current.pem", "/pki/kubelet-client-2026.pem"
	nodetest.Put(t, at("/pki/old.pem"), "old", 0o600)
	require.NoError(t, os.Symlink("old.pem", at(link)))
	leads := func(to string) {
		t.Helper()
		target, err := os.Readlink(at(link))
		require.NoError(t, err)
		require.Equal(t, to, target)
	}

	a := &GenKubeconfig{workspace: engine.Workspace{Run: "run", Step: "kubelet-conf"}}
	a.files.Dir = a.workspace.Replaced()
	list := path.Join(a.workspace.Replaced(), engine.ReplacedList)
	require.NoError(t, a.moveLink(t.Context(), h, link, pem))
	leads(path.Base(pem))
	noted := engine.ParseReplaced([]byte(nodetest.Text(t, at(list))))
	require.Len(t, noted, 1)
	require.Equal(t, []string{link, "link", "link"}, []string{noted[0].Path, noted[0].Old, noted[0].New})

	for range 2 { // it may be repeated
		require.NoError(t, a.Revert(t.Context(), h))
		leads("old.pem")
	}
	const newLink = "/pki/another-current.pem"
	require.NoError(t, a.moveLink(t.Context(), h, newLink, pem))
	require.NoError(t, a.Revert(t.Context(), h))
	_, err := os.Lstat(at(newLink))
	require.ErrorIs(t, err, os.ErrNotExist, "there was none")
}
