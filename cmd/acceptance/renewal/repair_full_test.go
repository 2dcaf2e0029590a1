//go:build full

package renewal_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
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

// TestRepair has an operator who has moved the manifests of one master away, after everything has expired.
func TestRepair(t *testing.T) {
	e := newEmergency(t)
	conf := filepath.Join(e.dir, "m2/etc/kubernetes")
	manifests, err := filepath.Glob(filepath.Join(conf, "manifests/*.yaml"))
	require.NoError(t, err)
	for _, manifest := range manifests {
		require.NoError(t, os.Rename(manifest, filepath.Join(conf, filepath.Base(manifest))))
	}
	codes, checked := e.check()
	require.Subset(t, codes, []string{"certificate-expired", "manifest-missing", "own-kubeconfig"})

	code, output := e.certbook("repair", "--yes")
	require.Equal(t, 4, code, output)
	require.Contains(t, output, "cp -p /etc/kubernetes/etcd.yaml /etc/kubernetes/manifests/etcd.yaml")
	require.NotContains(t, output, "certbook run recover", "that command would fail if it was pasted now")
	e.requireNoRun()

	paste := strings.ReplaceAll(checked.Route[0].Advice.Text, "/etc/kubernetes", conf)
	require.NoError(t, exec.Command("sh", "-c", paste).Run())
	code, output = e.certbook("repair")
	require.Equal(t, 2, code, "without a terminal, nobody can be asked: %s", output)
	code, output = e.certbook("repair", "--yes", "--set", "force=true")
	require.Equal(t, 2, code, output)

	old, err := os.ReadFile(e.kubeconfig)
	require.NoError(t, err)
	code, output = e.certbook("repair", "--yes")
	require.Zero(t, code, output)
	require.LessOrEqual(t, strings.Count(output, "\n"), 40, output)
	codes, checked = e.check()
	require.Empty(t, codes)
	require.Equal(t, "fine", checked.Verdict)

	runs, err := os.ReadDir(filepath.Join(e.dir, "runs"))
	require.NoError(t, err)
	code, output = e.certbook("repair", "--yes")
	require.Zero(t, code, output)
	again, err := os.ReadDir(filepath.Join(e.dir, "runs"))
	require.NoError(t, err)
	require.Len(t, again, len(runs), "a healthy cluster needs no run")

	// Only the user's copy is old now.
	require.NoError(t, os.WriteFile(e.kubeconfig, old, 0o600))
	code, output = e.certbook("check")
	require.Equal(t, 3, code, output)
	code, output = e.certbook("repair", "--yes")
	require.Zero(t, code, output)
	require.NotContains(t, output, "certbook run")
	codes, _ = e.check()
	require.Empty(t, codes)
}
