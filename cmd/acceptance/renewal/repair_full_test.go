//go:build full

package renewal_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRepairOfMovedCAs has an operator who has moved the CAs away after everything has expired: on m1 into a folder in
// which Certbook looks, and on m2 into one in which it does not. All masters have lost sa.key in the second way.
func TestRepairOfMovedCAs(t *testing.T) {
	e := newEmergency(t)
	pki := func(master string) string { return filepath.Join(e.dir, master, "etc/kubernetes/pki") }
	elsewhere := t.TempDir()
	for _, master := range []string{"m1", "m2", "m3"} {
		require.NoError(t, os.Rename(pki(master)+"/sa.key", filepath.Join(elsewhere, "sa.key")))
	}
	require.NoError(t, os.Rename(pki("m1"), pki("m1")+".bak"))
	for _, file := range []string{"front-proxy-ca.crt", "front-proxy-ca.key", "front-proxy-client.crt", "etcd/ca.crt", "etcd/ca.key"} {
		require.NoError(t, os.Rename(filepath.Join(pki("m2"), file), filepath.Join(elsewhere, filepath.Base(file))))
	}

	code, output := e.certbook("repair", "--yes")
	require.Equal(t, 4, code, output)
	require.Regexp(t, `master:\s+/etc/kubernetes/pki/sa.key\n`, output)
	e.requireNoRun()

	require.NoError(t, os.Rename(filepath.Join(elsewhere, "sa.key"), pki("m3")+"/sa.key"))
	code, output = e.certbook("repair", "--yes")
	require.Zero(t, code, output)
	codes, checked := e.check()
	require.Empty(t, codes)
	require.Equal(t, "fine", checked.Verdict)
	for _, key := range []string{"front-proxy-ca.key", "etcd/ca.key"} {
		require.FileExists(t, filepath.Join(pki("m1"), key))
		require.NoFileExists(t, filepath.Join(pki("m2"), key), "this master may be meant to have no key")
	}
}
