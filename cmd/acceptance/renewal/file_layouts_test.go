//go:build full

package renewal_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestTrapCertificatesDir has certificates in a directory that is set in kubeadm's
// configuration, possibly next to an older one. The directory in use must be found,
// renewed and backed up once, without a setting.
func TestTrapCertificatesDir(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		version, dir, backup string
		copies               int
		leftOver             bool
	}{
		"kubespray":                  {"1.19.16", "/etc/kubernetes/ssl", "etc@kubernetes/ssl", 1, false},
		"minikube":                   {"1.34.3", "/var/lib/minikube/certs", "var@lib@minikube@certs", 2, false},
		"minikube, and older in pki": {"1.34.3", "/var/lib/minikube/certs", "var@lib@minikube@certs", 2, true},
	} {
		t.Run(name, func(t *testing.T) {
			tree := kubeadm.Layout(t, kubeadm.Options{Version: c.version, ECDSA: c.version != clitest.OldestKubeadm, CertificatesDir: c.dir, Remaining: 10 * 24 * time.Hour})
			kubeadm.Reissue(t, tree, []string{"kubelet.conf"}, time.Now().Add(-time.Hour), time.Now().Add(300*24*time.Hour))
			if c.leftOver {
				other := kubeadm.Layout(t, kubeadm.Options{Version: c.version, ECDSA: c.version != clitest.OldestKubeadm, Remaining: -10 * 24 * time.Hour})
				require.NoError(t, os.CopyFS(tree.Path("/etc/kubernetes/pki"), os.DirFS(other.Path("/etc/kubernetes/pki"))))
			}
			m := clitest.Local(t, tree)
			old, before := clitest.Certificates(t, tree), clitest.Snapshot(t, tree)
			code, _, stderr := m.Run(t, "run", "renew")
			require.Equal(t, 0, code, stderr)
			requireRenewed(t, tree, old, before)
			backups, err := filepath.Glob(tree.Path("/var/backups/certbook/*/[^.]*@*"))
			require.NoError(t, err)
			require.Len(t, backups, c.copies)
			found, err := filepath.Glob(tree.Path("/var/backups/certbook/*/" + c.backup + "/apiserver.crt"))
			require.NoError(t, err)
			require.Len(t, found, 1)
		})
	}
}

// separateSigner gives kube-controller-manager a file with one CA. It would not start with a ca.crt of several.
func separateSigner(t *testing.T, tree kubeadm.Tree, ca []byte) {
	t.Helper()
	clitest.PutFile(t, tree, "/etc/kubernetes/pki/ca-signer.crt", string(ca))
	byOpenSSL{t, tree}.edit("/etc/kubernetes/manifests/kube-controller-manager.yaml", `(--cluster-signing-cert-file=.*/)ca.crt`, "${1}ca-signer.crt")
}

// TestTrapBundle renews during a CA rotation: kubeadm alone would write only the first CA
// of the bundle to the kubeconfigs.
func TestTrapBundle(t *testing.T) {
	t.Parallel()
	tree, other := clitest.DueMaster(t, "1.34.3"), kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true})
	one := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: tree.Certificate(t, "ca").Raw})
	two := append(one, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: other.Certificate(t, "ca").Raw})...)
	require.NoError(t, os.WriteFile(tree.CertFile("ca"), two, 0o644))
	separateSigner(t, tree, one)
	encode := base64.StdEncoding.EncodeToString
	confs := []string{"admin.conf", "super-admin.conf", "controller-manager.conf", "scheduler.conf", "kubelet.conf"}
	for _, conf := range confs {
		file := tree.Path("/etc/kubernetes/" + conf)
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		text := strings.Replace(string(data), encode(one), encode(two), 1)
		text = strings.Replace(text, "server: https://127.0.0.1:1\n", "server: https://127.0.0.1:2/k8s?a=b\n", 1)
		require.NotEqual(t, string(data), text, conf)
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
	m := clitest.Local(t, tree)
	old, before := clitest.Certificates(t, tree), clitest.Snapshot(t, tree)
	servers := map[string]string{}
	for _, conf := range confs {
		servers[conf] = field(t, tree, "/etc/kubernetes/"+conf, "server")
	}
	code, _, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 0, code, stderr)
	requireRenewed(t, tree, old, before)
	for _, conf := range confs {
		require.Equal(t, string(two), decoded(t, field(t, tree, "/etc/kubernetes/"+conf, "certificate-authority-data")), conf)
		require.Equal(t, servers[conf], field(t, tree, "/etc/kubernetes/"+conf, "server"), conf)
	}
}

// TestTrapReplacedCA has a CA that was replaced by hand: new certificates must be signed
// by the new CA, and the kubeconfigs, which still had the old one, must trust it.
func TestTrapReplacedCA(t *testing.T) {
	t.Parallel()
	tree, other := clitest.DueMaster(t, "1.34.3"), kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true})
	clitest.CopyFile(t, other.CertFile("ca"), tree.CertFile("ca"))
	clitest.CopyFile(t, other.KeyFile("ca"), tree.KeyFile("ca"))
	m := clitest.Local(t, tree)
	old := clitest.Serials(t, tree)
	code, _, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 0, code, stderr)
	byOpenSSL{t, tree}.trusts("/etc/kubernetes/kubelet.conf")
	clitest.RequireOnly(t, tree, old, clitest.Renewable(tree)...)
	ca := other.Certificate(t, "ca")
	require.NoError(t, tree.Certificate(t, "apiserver").CheckSignatureFrom(ca))
	for _, conf := range []string{"admin.conf", "super-admin.conf", "controller-manager.conf", "scheduler.conf"} {
		text := decoded(t, field(t, tree, "/etc/kubernetes/"+conf, "certificate-authority-data"))
		require.Equal(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Raw})), text, conf)
	}
}

// TestTrapHalfRenewed has a renewal that was interrupted, even between the key and
// certificate of one pair: one run must renew the rest, and that pair again.
func TestTrapHalfRenewed(t *testing.T) {
	t.Parallel()
	tree := clitest.DueMaster(t, "1.34.3")
	by := []string{"apiserver", "etcd-server", "admin.conf"}
	for _, name := range by {
		out := tree.Certs(t, "renew", name, "--config", tree.Config)
		require.Zero(t, out.Code, out.Stderr)
	}
	kubeadm.ReplaceKey(t, tree, "apiserver")
	m := clitest.Local(t, tree)
	old := clitest.Serials(t, tree)
	code, _, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 0, code, stderr)
	clitest.RequireOnly(t, tree, old, without(clitest.Renewable(tree), by[1:]...)...)
	require.Equal(t, tree.Certificate(t, "apiserver").PublicKey, tree.Key(t, "apiserver").Public())
	code, _, _ = m.Run(t, "check")
	require.Equal(t, 0, code)
}

// TestTrapLinks has a certificates directory and a kubeconfig that are links: the links
// must remain and refer to the new files, with the same owner and extended attributes.
func TestTrapLinks(t *testing.T) {
	t.Parallel()
	tree := clitest.DueMaster(t, "1.34.3")
	require.NoError(t, os.MkdirAll(tree.Path("/etc/ssl"), 0o755))
	require.NoError(t, os.Rename(tree.Path("/etc/kubernetes/pki"), tree.Path("/etc/ssl/kubernetes")))
	require.NoError(t, os.Symlink("../ssl/kubernetes", tree.Path("/etc/kubernetes/pki")))
	require.NoError(t, os.Rename(tree.Path("/etc/kubernetes/admin.conf"), tree.Path("/etc/kubernetes/real.conf")))
	require.NoError(t, os.Symlink("real.conf", tree.Path("/etc/kubernetes/admin.conf")))
	require.NoError(t, os.Chown(tree.Path("/etc/kubernetes/scheduler.conf"), 1234, 2345))
	label := tree.Path("/etc/ssl/kubernetes/apiserver.key")
	if err := syscall.Setxattr(label, "user.certbook", []byte("kept"), 0); err != nil {
		hosttest.Lacks(t, fmt.Sprintf("this test needs a file system with extended attributes: %v", err))
	}
	m := clitest.Local(t, tree)
	old := clitest.Serials(t, tree)
	code, _, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 0, code, stderr)
	clitest.RequireOnly(t, tree, old, clitest.Renewable(tree)...)
	value := make([]byte, 8)
	n, err := syscall.Getxattr(label, "user.certbook", value)
	require.NoError(t, err)
	require.Equal(t, "kept", string(value[:n]))
	after := clitest.Snapshot(t, tree)
	require.Equal(t, "../ssl/kubernetes", after["/etc/kubernetes/pki"].Link)
	require.Equal(t, "real.conf", after["/etc/kubernetes/admin.conf"].Link)
	require.Equal(t, uint32(1234), after["/etc/kubernetes/scheduler.conf"].UID)
	require.Equal(t, uint32(2345), after["/etc/kubernetes/scheduler.conf"].GID)
}

// TestTrapNoDefaults has a machine whose interfaces have no address, so that kubeadm
// cannot create its default configuration and must be given one.
func TestTrapNoDefaults(t *testing.T) {
	t.Parallel()
	tree := clitest.DueMaster(t, "1.34.3")
	m := clitest.Local(t, tree)
	program := tree.Path("/usr/local/bin/kubeadm")
	require.NoError(t, os.Remove(program))
	require.NoError(t, os.WriteFile(program, []byte("#!/bin/sh\nexec unshare -n "+tree.Binary+" \"$@\"\n"), 0o755))
	old, before := clitest.Certificates(t, tree), clitest.Snapshot(t, tree)
	code, _, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 0, code, stderr)
	require.Contains(t, stderr, "could not read the cluster's configuration, ConfigMap kube-system/kubeadm-config (no acceptable interface")
	requireRenewed(t, tree, old, before)
}

// TestTrapIntermediateCA has a CA that is signed by another one, with both in ca.crt: that
// is not a rotation, and every kubeconfig must keep both.
func TestTrapIntermediateCA(t *testing.T) {
	t.Parallel()
	tree := clitest.DueMaster(t, "1.34.3")
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	root := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "root"}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(10 * 365 * 24 * time.Hour), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	encode := func(template, parent *x509.Certificate, public any) []byte {
		der, err := x509.CreateCertificate(rand.Reader, template, parent, public, key)
		require.NoError(t, err)
		return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	}
	ca := tree.Certificate(t, "ca")
	require.NoError(t, os.WriteFile(tree.CertFile("ca"), append(encode(ca, root, ca.PublicKey), encode(root, root, key.Public())...), 0o644))
	separateSigner(t, tree, encode(ca, root, ca.PublicKey))
	m := clitest.Local(t, tree)
	old := clitest.Serials(t, tree)
	code, _, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 0, code, stderr)
	require.NotContains(t, stderr, "signs with the first one")
	clitest.RequireOnly(t, tree, old, clitest.Renewable(tree)...)
}

// TestTrapUnits has kubeadm's certificates but no static pods. If components run as
// systemd units, these have the settings that kubeadm needs; without any, nothing must be
// changed.
func TestTrapUnits(t *testing.T) {
	t.Parallel()
	tree := clitest.DueMaster(t, "1.34.3")
	for _, component := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		manifest := tree.Path("/etc/kubernetes/manifests/" + component + ".yaml")
		text, err := os.ReadFile(manifest)
		require.NoError(t, err)
		unit := "[Service]\nExecStart=/usr/local/bin/" + component
		for line := range strings.Lines(string(text)) {
			if flag, ok := strings.CutPrefix(line, "    - --"); ok {
				unit += " \\\n  --" + strings.TrimSpace(flag)
			}
		}
		clitest.PutFile(t, tree, "/etc/systemd/system/"+component+".service", unit+"\n")
		require.NoError(t, os.Remove(manifest))
	}
	require.NoError(t, os.Remove(tree.Path("/etc/kubernetes/manifests/etcd.yaml")))
	none := tree.Copy(t)
	require.NoError(t, os.RemoveAll(none.Path("/etc/systemd/system")))

	m := clitest.Local(t, tree)
	old, before := clitest.Certificates(t, tree), clitest.Snapshot(t, tree)
	code, _, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 0, code, stderr)
	requireRenewed(t, tree, old, before)

	m = clitest.Local(t, none)
	before = clitest.Snapshot(t, none)
	for _, command := range []string{"plan", "run"} {
		args := []string{command, "renew", "--root", none.Root}
		if command == "run" {
			args = append(args, "--yes", "--run-dir", m.RunDir)
		}
		code, stdout, stderr := clitest.Certbook(t, args...)
		require.Equal(t, 1, code)
		require.Contains(t, stdout+stderr, "nothing uses the certificates in /etc/kubernetes/pki")
		require.Equal(t, before, clitest.Snapshot(t, none))
	}
}
