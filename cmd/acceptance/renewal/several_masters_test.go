//go:build full

package renewal_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// masters uses trees as the masters m1, m2, ... of one inventory.
func masters(t *testing.T, trees ...kubeadm.Tree) clitest.Machine {
	t.Helper()
	hosts, names := "", ""
	for i, tree := range trees {
		clitest.Local(t, tree)
		hosts += fmt.Sprintf("  m%d: {connection: local, root: %q}\n", i+1, tree.Root)
		names += fmt.Sprintf("m%d, ", i+1)
	}
	inventory := filepath.Join(t.TempDir(), "inventory.yaml")
	require.NoError(t, os.WriteFile(inventory, []byte("version: 1\nhosts:\n"+hosts+"groups: {masters: {hosts: ["+names+"]}}\n"), 0o600))
	return clitest.Machine{Tree: trees[0], Flags: []string{"-i", inventory}, RunDir: t.TempDir()}
}

// second creates another master of the same cluster.
func second(t *testing.T, first kubeadm.Tree) kubeadm.Tree {
	t.Helper()
	tree := kubeadm.Layout(t, kubeadm.Options{Version: first.Version, ECDSA: true, Node: "node-b", Address: "192.0.2.12", Remaining: 10 * 24 * time.Hour, Shared: &first, NoSuperAdmin: true})
	kubeadm.Reissue(t, tree, []string{"kubelet.conf"}, time.Now().Add(-time.Hour), time.Now().Add(300*24*time.Hour))
	return tree
}

// TestTrapTwoMasters renews each master's certificates on that master: they have different
// names, and the second master has no super-admin.conf.
func TestTrapTwoMasters(t *testing.T) {
	t.Parallel()
	first := clitest.DueMaster(t, "1.34.3")
	trees := []kubeadm.Tree{first, second(t, first)}
	m := masters(t, trees...)
	was, before := clitest.Certificates(t, trees[0]), clitest.Snapshot(t, trees[0])
	was2, before2 := clitest.Certificates(t, trees[1]), clitest.Snapshot(t, trees[1])
	require.NotContains(t, was2, "super-admin.conf")
	code, stdout, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 0, code, stderr)
	require.NotContains(t, stdout, "is not valid for")
	requireRenewed(t, trees[0], was, before)
	requireRenewed(t, trees[1], was2, before2)
	for i, address := range []string{"192.0.2.11", "192.0.2.12"} {
		for _, name := range []string{"apiserver", "etcd-server", "etcd-peer"} {
			require.NoError(t, trees[i].Certificate(t, name).VerifyHostname(address), name)
		}
	}
}

// TestTrapAnotherMastersCertificates has the first master's certificates on the second
// one, as after copying the pki directory.
func TestTrapAnotherMastersCertificates(t *testing.T) {
	t.Parallel()
	first := clitest.DueMaster(t, "1.34.3")
	other := second(t, first)
	for _, name := range []string{"apiserver", "etcd-server", "etcd-peer"} {
		clitest.CopyFile(t, first.CertFile(name), other.CertFile(name))
		clitest.CopyFile(t, first.KeyFile(name), other.KeyFile(name))
	}
	m := masters(t, first, other)
	code, stdout, _ := m.Run(t, "check")
	require.Equal(t, 3, code)
	require.Contains(t, stdout, "m2: /etc/kubernetes/pki/apiserver.crt is not valid for 192.0.2.12, which clients use to connect; "+
		"the same problem affects /etc/kubernetes/pki/etcd/server.crt, /etc/kubernetes/pki/etcd/peer.crt\n")
	require.NotContains(t, stdout, "m1: /etc")
}

// TestTrapAnotherCA has a master with a different CA: nothing must be renewed on any
// master, even if the run is limited to the other one.
func TestTrapAnotherCA(t *testing.T) {
	t.Parallel()
	first := clitest.DueMaster(t, "1.34.3")
	trees := []kubeadm.Tree{first, kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true, Remaining: 10 * 24 * time.Hour})}
	m := masters(t, trees...)
	before, before2 := clitest.Snapshot(t, trees[0]), clitest.Snapshot(t, trees[1])
	for _, limit := range []string{"all", "m1"} {
		code, _, stderr := m.Run(t, "run", "renew", "--limit", limit)
		require.Equal(t, 1, code)
		require.Contains(t, stderr, "same_cas: the masters do not all have the same CAs")
		require.Equal(t, before, clitest.Snapshot(t, trees[0]))
		require.Equal(t, before2, clitest.Snapshot(t, trees[1]))
	}
}

// TestTrapCopiesInHomes checks that a renewal reports outdated copies of admin.conf in the
// homes of users that were not listed.
func TestTrapCopiesInHomes(t *testing.T) {
	t.Parallel()
	tree := clitest.DueMaster(t, "1.34.3")
	m := clitest.Local(t, tree)
	for _, home := range []string{"/root", "/home/jane"} {
		require.NoError(t, os.MkdirAll(tree.Path(home+"/.kube"), 0o700))
		clitest.CopyFile(t, tree.Path("/etc/kubernetes/admin.conf"), tree.Path(home+"/.kube/config"))
	}
	code, stdout, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 3, code, stderr)
	const older = "/.kube/config has a copy of admin.conf that expires on"
	require.Contains(t, stdout+stderr, "/home/jane"+older)
	require.NotContains(t, stdout+stderr, "/root"+older)
	code, stdout, _ = m.Run(t, "check")
	require.Equal(t, 3, code)
	require.Contains(t, stdout, "localhost: /home/jane"+older)
	require.Contains(t, stdout, "kubeconfig_users")
}
