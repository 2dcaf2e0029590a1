//go:build full

package host

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// large creates a file of 50 MB below root.
func large(t *testing.T, root, name string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(root+name), 0o700))
	require.NoError(t, os.WriteFile(root+name, []byte("-----BEGIN CERTIFICATE-----\n"), 0o600))
	require.NoError(t, os.Truncate(root+name, 50_000_000))
}

func TestLargeFile(t *testing.T) {
	root := t.TempDir()
	local, err := Local(t.Context(), LocalOptions{Root: root})
	require.NoError(t, err)
	shell := &Host{transport: loginShell{}}
	t.Cleanup(func() { require.NoError(t, shell.Close()) })
	for name, c := range map[string]struct {
		h   *Host
		dir string
	}{"local": {local, ""}, "through a shell": {shell, root}} {
		t.Run(name, func(t *testing.T) {
			const pki = "/etc/kubernetes/pki/"
			large(t, root, pki+"apiserver.crt")
			large(t, root, pki+"apiserver.key")
			require.NoError(t, os.WriteFile(root+pki+"ca.crt", []byte("fine"), 0o600))
			requireAtMost(t, 16<<20, func() {
				files, err := c.h.ReadFiles(t.Context(), c.dir+pki+"*")
				require.NoError(t, err)
				require.Len(t, files, 3)
				require.Equal(t, c.dir+pki+"apiserver.crt", files[0].Path)
				require.Equal(t, "has 50000000 bytes; the limit is 1048576", files[0].Err)
				require.EqualValues(t, 50_000_000, files[0].Size)
				require.Nil(t, files[0].Data)
				require.Equal(t, "fine", string(files[2].Data))
				_, err = c.h.ReadSecret(t.Context(), c.dir+pki+"apiserver.key")
				require.EqualError(t, err, "read "+c.dir+pki+"apiserver.key: has 50000000 bytes; the limit is 8388608")
				keys, err := c.h.PublicKeys(t.Context(), c.dir+pki+"apiserver.key")
				require.NoError(t, err)
				require.Empty(t, keys)
			})
		})
	}
}
