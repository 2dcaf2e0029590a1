//go:build full

package renewal_test

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestTrapExternalEtcd checks that renew does not renew the client certificate for an
// external etcd, and says what to do. It changes nothing else before the last ten days.
func TestTrapExternalEtcd(t *testing.T) {
	t.Parallel()
	tree, _ := clitest.WithExternalEtcd(t)
	m := clitest.Local(t, tree)
	endIn := func(days int) {
		own := slices.DeleteFunc(clitest.Renewable(tree), func(name string) bool { return authorityOf(name) == "etcd-ca" })
		kubeadm.Reissue(t, tree, own, time.Now().AddDate(-1, 0, days), time.Now().AddDate(0, 0, days))
	}
	endIn(11)
	requests := filepath.Join(t.TempDir(), "requests")
	m.Flags = append(m.Flags, "--set", "exchange="+requests)
	before := clitest.Snapshot(t, tree)
	code, _, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 3, code)
	require.Contains(t, stderr, "for an external etcd, the playbook external-etcd does this")
	require.Equal(t, before, clitest.Snapshot(t, tree))
	require.FileExists(t, filepath.Join(requests, "localhost", "apiserver-etcd-client.csr"))

	endIn(9)
	code, stdout, _ := m.Run(t, "run", "renew")
	require.Equal(t, 3, code)
	require.Contains(t, stdout, "for an external etcd, the playbook external-etcd does this")
	require.True(t, clitest.OpenSSLAccepts(t, tree.CertFile("ca"), tree.CertFile("apiserver"), 100))
}

// TestTrapExternalEtcdPlaybook renews etcd's own certificates on its host, and has the
// master's client certificate signed there. Everything else is left to renew.
func TestTrapExternalEtcdPlaybook(t *testing.T) {
	t.Parallel()
	master, etcd := clitest.WithExternalEtcd(t)
	clitest.Local(t, master)
	clitest.Local(t, etcd)
	dir := t.TempDir()
	inventory := filepath.Join(dir, "inventory.yaml")
	require.NoError(t, os.WriteFile(inventory, fmt.Appendf(nil, `version: 1
hosts:
  m1: {connection: local, root: %q}
  e1: {connection: local, root: %q}
groups: {masters: {hosts: [m1]}, etcd: {hosts: [e1]}}
`, master.Root, etcd.Root), 0o600))
	m := clitest.Machine{Tree: master, RunDir: filepath.Join(dir, "runs"), Flags: []string{"-i", inventory, "--set", "exchange=" + filepath.Join(dir, "requests")}}
	run := func() {
		t.Helper()
		args := append([]string{"run", "external-etcd", "--yes", "--run-dir", m.RunDir, "--set", "restart=none"}, m.Flags...)
		code, _, stderr := clitest.Certbook(t, append(args, clitest.Overlay(t, "- {id: etcd_healthy, off: nothing runs here}\n- {id: etcd_verified, off: likewise}\n- {id: healthy_before, off: likewise}\n")...)...)
		require.Equal(t, 0, code, stderr)
	}
	members := []string{"etcd-server", "etcd-peer", "etcd-healthcheck-client"}
	of := func(tree kubeadm.Tree, names ...string) map[string]*x509.Certificate {
		out := map[string]*x509.Certificate{}
		for _, name := range names {
			out[name] = tree.Certificate(t, name)
		}
		return out
	}
	was, before := of(etcd, members...), clitest.Snapshot(t, etcd)
	was2, before2 := of(master, "apiserver-etcd-client"), clitest.Snapshot(t, master)
	run()
	requireRenewed(t, etcd, was, before)
	requireRenewed(t, master, was2, before2)
	require.NoError(t, master.Certificate(t, "apiserver-etcd-client").CheckSignatureFrom(etcd.Certificate(t, "etcd-ca")))

	after, after2 := clitest.Snapshot(t, etcd), clitest.Snapshot(t, master)
	run()
	require.Equal(t, after, clitest.Snapshot(t, etcd), "a second run changes nothing")
	require.Equal(t, after2, clitest.Snapshot(t, master))
	code, _, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 0, code, stderr)
	require.Equal(t, after2["/etc/kubernetes/pki/apiserver-etcd-client.crt"], clitest.Snapshot(t, master)["/etc/kubernetes/pki/apiserver-etcd-client.crt"])
	code, _, _ = clitest.Certbook(t, "check", "-i", inventory, "--set", "verify_served=false")
	require.Equal(t, 0, code)
}
