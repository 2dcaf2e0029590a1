//go:build full

package cas_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

const kubesprayDir = "/etc/ssl/etcd/ssl/"

// newKubespraySite returns the files of a cluster of Kubespray with every kind of host. m1 is a master and a member
// of etcd, m2 only a master, w1 a worker and a member, and e1 only a member. Nothing runs here.
func newKubespraySite(t *testing.T, left time.Duration) caSite {
	t.Helper()
	first := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true})
	second := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true, Node: "node-b", Address: "192.0.2.12", Shared: &first})
	s := newCASite(t, map[string]kubeadm.Tree{
		"m1": clitest.OnLoopback(t, first), "m2": clitest.OnLoopback(t, second), "w1": clitest.Worker(t, first, "w1", time.Now().AddDate(1, 0, 0)),
	})
	s.trees["e1"] = kubeadm.Tree{Root: t.TempDir()}
	inventory := strings.Replace(nodetest.Text(t, s.Flags[1]), "hosts:\n", fmt.Sprintf("hosts:\n  e1: {connection: local, root: %q}\n", s.trees["e1"].Root), 1)
	nodetest.Put(t, s.Flags[1], inventory+"  etcd: {hosts: [w1, e1]}\n", 0o600)

	template := func(name string) *x509.Certificate {
		c := &x509.Certificate{NotBefore: time.Now().AddDate(-10, 0, 0), NotAfter: time.Now().Add(left), IsCA: name == "ca", BasicConstraintsValid: true}
		c.Subject.CommonName = "etcd-" + name
		return c
	}
	pairs := map[string]kubetest.Signer{"ca": kubetest.Sign(t, template("ca"), nil, kubetest.NewKey(t))}
	for _, name := range []string{"member-m1", "member-w1", "member-e1", "admin-m1", "node-m1", "node-m2"} {
		pairs[name] = kubetest.Issue(t, pairs["ca"], template(name))
	}
	put := func(host, file, text string) { nodetest.Put(t, s.trees[host].Path(file), text, 0o640) }
	putPair := func(host, name string) {
		put(host, kubesprayDir+name+".pem", string(pairs[name].PEM()))
		put(host, kubesprayDir+name+"-key.pem", string(pairs[name].KeyPEM(t)))
	}
	for port, host := range []string{"m1", "w1", "e1"} {
		for _, name := range []string{"ca", "member-" + host, "admin-m1", "node-m1"} { // Kubespray copies even more.
			putPair(host, name)
		}
		put(host, "/etc/systemd/system/etcd.service", "[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd\n")
		put(host, "/etc/etcd.env", fmt.Sprintf("ETCD_LISTEN_CLIENT_URLS=https://127.0.0.1:%d\nETCD_TRUSTED_CA_FILE=%[2]sca.pem\n"+
			"ETCD_CERT_FILE=%[2]smember-%[3]s.pem\nETCD_KEY_FILE=%[2]smember-%[3]s-key.pem\nETCDCTL_CERT=%[2]sadmin-m1.pem\n", port+1, kubesprayDir, host))
	}
	put("m2", kubesprayDir+"ca.pem", string(pairs["ca"].PEM()))
	putPair("m2", "node-m2")
	for _, suffix := range []string{".pem", "-key.pem"} {
		require.NoError(t, os.Symlink("node-m2"+suffix, s.trees["m2"].Path(kubesprayDir+"node-m1"+suffix)))
	}
	for host, servers := range map[string]string{"m1": "https://127.0.0.1:1", "m2": "https://192.0.2.11:1"} {
		tree := s.trees[host]
		losePKI(t, tree, "etcd", "apiserver-etcd-client.crt", "apiserver-etcd-client.key", "../manifests/etcd.yaml")
		const manifest = "/etc/kubernetes/manifests/kube-apiserver.yaml"
		put(host, manifest, strings.NewReplacer(
			"https://127.0.0.1:2379", servers+",https://192.0.2.21:1,https://192.0.2.31:1",
			clitest.PKIDir+"etcd/ca.crt", kubesprayDir+"ca.pem",
			clitest.PKIDir+"apiserver-etcd-client.crt", kubesprayDir+"node-m1.pem",
			clitest.PKIDir+"apiserver-etcd-client.key", kubesprayDir+"node-m1-key.pem",
		).Replace(nodetest.Text(t, tree.Path(manifest))))
	}
	return s
}

// etcdFiles returns the content of etcd's directories on all hosts, by path.
func (s caSite) etcdFiles(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, tree := range s.trees {
		files, err := filepath.Glob(tree.Path(kubesprayDir + "*"))
		require.NoError(t, err)
		for _, file := range files {
			all[file] = nodetest.Text(t, file)
		}
	}
	return all
}

// takes runs a playbook, which must end with an exit code. It returns what the run has printed.
func (s caSite) takes(t *testing.T, code int, args ...string) string {
	t.Helper()
	before := s.etcdFiles(t)
	got, stdout, stderr := s.Run(t, append([]string{"run"}, args...)...)
	require.Equal(t, code, got, stdout+stderr)
	require.ElementsMatch(t, slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(s.etcdFiles(t))), "no host gets or loses a file")
	return stdout + stderr
}

// requireOneEtcdCA requires that all hosts have the same ca.pem, that every certificate fits its key, and that
// openssl accepts each in a year with the first CA of that file.
func (s caSite) requireOneEtcdCA(t *testing.T) {
	t.Helper()
	bundle := nodetest.Text(t, s.trees["m1"].Path(kubesprayDir+"ca.pem"))
	ca := filepath.Join(t.TempDir(), "ca")
	nodetest.Put(t, ca, blocks(bundle)[0], 0o600)
	args := []string{"verify", "-no-CApath", "-attime", fmt.Sprint(time.Now().AddDate(1, 0, -1).Unix()), "-CAfile", ca}
	for file, text := range s.etcdFiles(t) {
		if name, isKey := strings.CutSuffix(file, "-key.pem"); isKey {
			_, err := tls.LoadX509KeyPair(name+".pem", file)
			require.NoError(t, err, file)
			args = append(args, name+".pem")
		} else if filepath.Base(file) == "ca.pem" {
			require.Equal(t, bundle, text, file)
		}
	}
	askOpenSSL(t, args...)
}

func TestExtendKubespraysEtcd(t *testing.T) {
	t.Parallel()
	for name, left := range map[string]time.Duration{"due": 10 * 24 * time.Hour, "expired": -time.Hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newKubespraySite(t, left)
			before := s.etcdFiles(t)
			code, stdout, stderr := s.Run(t, "plan", "extend-ca")
			require.Zero(t, code, stdout+stderr)
			said := s.takes(t, 0, "extend-ca")
			s.requireOneEtcdCA(t)
			if left < 0 {
				extended := s.etcdFiles(t)
				s.takes(t, 0, "extend-ca")
				require.Equal(t, extended, s.etcdFiles(t))
				return
			}
			run := strings.TrimSuffix(strings.Fields(said)[1], ":")
			code, stdout, stderr = clitest.Certbook(t, slices.Concat([]string{"rollback", run, "--yes", "--run-dir", s.RunDir}, s.Flags, clitest.IdleFlags("rollback"))...)
			require.Equal(t, clitest.AttentionCode, code, stdout+stderr) // The old ones are due.
			require.Equal(t, before, s.etcdFiles(t))
		})
	}
}

// TestRotateKubespraysEtcd follows docs/leaked.md, with one run for each stage because nothing restarts.
func TestRotateKubespraysEtcd(t *testing.T) {
	t.Parallel()
	s := newKubespraySite(t, 5*365*24*time.Hour)
	before := s.etcdFiles(t)
	inventory := nodetest.Text(t, s.Flags[1])
	nodetest.Put(t, s.Flags[1], strings.Replace(inventory, "[w1, e1]", "[e1]", 1), 0o600)
	code, stdout, stderr := s.Run(t, "run", "rotate-ca")
	require.Equal(t, 1, code)
	require.Contains(t, stdout+stderr, "all masters and members of etcd must take part")
	nodetest.Put(t, s.Flags[1], inventory, 0o600)

	require.Contains(t, s.takes(t, clitest.AttentionCode, "rotate-ca"), "is at stage 1 of 3")
	require.Contains(t, s.takes(t, clitest.AttentionCode, "rotate-ca"), "is at stage 2 of 3")
	s.requireOneEtcdCA(t)
	s.takes(t, 0, "rotate-ca", "--set", "stage=drop")
	s.requireOneEtcdCA(t)
	for file, text := range s.etcdFiles(t) {
		require.NotContains(t, text, before[file], file)
	}

	code, stdout, stderr = clitest.Certbook(t, append([]string{"run", "prune", "--yes", "--run-dir", s.RunDir}, s.Flags...)...)
	require.Zero(t, code, stdout+stderr)
	for host, tree := range s.trees {
		saved, err := filepath.Glob(tree.Path("/var/lib/certbook/replaced/*/*" + kubesprayDir + "ca-key.pem"))
		require.NoError(t, err)
		require.Empty(t, saved, "the revoked key is still on %s", host)
	}
	code, stdout, stderr = s.Run(t, "check")
	require.Zero(t, code, stdout+stderr)
}
