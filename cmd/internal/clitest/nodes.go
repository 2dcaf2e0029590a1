//go:build full

package clitest

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// OldestKubeadm is a kubeadm that renews kubeconfigs with another type of key than it creates
// them with, unless that is RSA.
const OldestKubeadm = "1.19.16"

// PKIDir is kubeadm's directory of certificates.
const PKIDir = "/etc/kubernetes/pki/"

// CurrentPEM is the link to the kubelet's client certificate and key.
const CurrentPEM = "/var/lib/kubelet/pki/kubelet-client-current.pem"

// DueMaster creates a node whose certificates expire in ten days; only the kubelet's is valid
// for longer.
func DueMaster(t *testing.T, version string) kubeadm.Tree {
	t.Helper()
	tree := kubeadm.Layout(t, kubeadm.Options{Version: version, ECDSA: version != OldestKubeadm, Remaining: 10 * 24 * time.Hour})
	kubeadm.Reissue(t, tree, []string{"kubelet.conf"}, time.Now().Add(-time.Hour), time.Now().Add(300*24*time.Hour))
	return tree
}

// MastersOfTwoClusters creates two masters of one cluster, and one of another.
func MastersOfTwoClusters(t *testing.T) (m1, m2, foreign kubeadm.Tree) {
	t.Helper()
	m1 = kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true})
	other := kubeadm.Options{Version: m1.Version, ECDSA: true, Node: "node-b", Address: "192.0.2.12"}
	foreign = kubeadm.Layout(t, other)
	other.Shared = &m1
	return OnLoopback(t, m1), OnLoopback(t, kubeadm.Layout(t, other)), OnLoopback(t, foreign)
}

// OnLoopback moves the API server of a master to a closed port of the loopback interface.
func OnLoopback(t *testing.T, tree kubeadm.Tree) kubeadm.Tree {
	t.Helper()
	EditFile(t, tree, "/etc/kubernetes/manifests/kube-apiserver.yaml", `--secure-port=6443`, "--secure-port=1\n    - --bind-address=127.0.0.1")
	return tree
}

// WithExternalEtcd creates a master with an external etcd and a client certificate that expires in
// ten days, and etcd's host.
func WithExternalEtcd(t *testing.T) (master, etcd kubeadm.Tree) {
	t.Helper()
	etcd = DueMaster(t, "1.34.3")
	master = kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true, ExternalEtcd: true, Remaining: 10 * 24 * time.Hour})
	kubeadm.Reissue(t, master, []string{"kubelet.conf"}, time.Now().Add(-time.Hour), time.Now().Add(300*24*time.Hour))
	CopyFile(t, etcd.CertFile("etcd-ca"), master.CertFile("etcd-ca"))
	CopyFile(t, etcd.CertFile("apiserver-etcd-client"), master.CertFile("apiserver-etcd-client"))
	CopyFile(t, etcd.KeyFile("apiserver-etcd-client"), master.KeyFile("apiserver-etcd-client"))
	for _, name := range []string{"apiserver.crt", "apiserver.key", "apiserver-etcd-client.crt", "apiserver-etcd-client.key", "apiserver-kubelet-client.crt",
		"apiserver-kubelet-client.key", "front-proxy-ca.crt", "front-proxy-ca.key", "front-proxy-client.crt", "front-proxy-client.key", "ca.key", "sa.key", "sa.pub"} {
		require.NoError(t, os.Remove(etcd.Path(etcd.PKI+"/"+name)))
	}
	for _, name := range []string{"admin.conf", "super-admin.conf", "controller-manager.conf", "scheduler.conf",
		"manifests/kube-apiserver.yaml", "manifests/kube-controller-manager.yaml", "manifests/kube-scheduler.yaml"} {
		require.NoError(t, os.Remove(etcd.Path("/etc/kubernetes/"+name)))
	}
	return master, etcd
}

// Worker creates a node that has joined a master's cluster, and whose kubelet has a
// certificate that expires at that time.
func Worker(t *testing.T, master kubeadm.Tree, name string, end time.Time) kubeadm.Tree {
	t.Helper()
	tree := kubeadm.Layout(t, kubeadm.Options{Version: master.Version, ECDSA: true, Node: name, Shared: &master})
	kubeadm.Reissue(t, tree, []string{"kubelet.conf"}, end.Add(-365*24*time.Hour), end)
	ca, err := os.ReadFile(tree.CertFile("ca"))
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(tree.Path(tree.PKI)))
	require.NoError(t, os.MkdirAll(tree.Path(tree.PKI), 0o755))
	require.NoError(t, os.WriteFile(tree.CertFile("ca"), ca, 0o644))
	for _, file := range []string{"admin.conf", "controller-manager.conf", "scheduler.conf", "manifests"} {
		require.NoError(t, os.RemoveAll(tree.Path("/etc/kubernetes/"+file)))
	}
	Local(t, tree)
	require.NoError(t, os.Remove(tree.Path("/usr/local/bin/kubeadm")), "a worker need not have it")
	return tree
}

// SmallDisk moves the node's /etc/kubernetes to its own small file system.
func SmallDisk(t *testing.T, tree kubeadm.Tree, options string) (remount func(flags uintptr)) {
	t.Helper()
	at := tree.Path("/etc/kubernetes")
	aside := at + ".aside"
	require.NoError(t, os.Rename(at, aside))
	require.NoError(t, os.Mkdir(at, 0o755))
	remount = MountTmpfs(t, at, options)
	require.NoError(t, os.CopyFS(at, os.DirFS(aside)))
	require.NoError(t, filepath.WalkDir(aside, func(file string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		return os.Chmod(at+file[len(aside):], info.Mode())
	}))
	return remount
}

// PutFile writes a file on a node and creates its parent directories.
func PutFile(t *testing.T, tree kubeadm.Tree, file, text string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(tree.Path(file)), 0o700))
	require.NoError(t, os.WriteFile(tree.Path(file), []byte(text), 0o600))
}

// FileText returns the content of a file on a node.
func FileText(t *testing.T, tree kubeadm.Tree, file string) string {
	t.Helper()
	data, err := os.ReadFile(tree.Path(file))
	require.NoError(t, err)
	return string(data)
}

// EditFile replaces each match of a pattern in a file on a node. The pattern must occur.
func EditFile(t *testing.T, tree kubeadm.Tree, file, pattern, with string) {
	t.Helper()
	data := FileText(t, tree, file)
	require.Regexp(t, pattern, data)
	PutFile(t, tree, file, regexp.MustCompile(pattern).ReplaceAllString(data, with))
}

// CopyFile copies a file of this machine. A new copy is executable.
func CopyFile(t *testing.T, from, to string) {
	t.Helper()
	data, err := os.ReadFile(from)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(to, data, 0o755))
}
