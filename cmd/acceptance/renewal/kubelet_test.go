//go:build full

package renewal_test

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"
	"certbook/engine"
	"certbook/engine/report"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// pair returns the certificate and key of kubelet.conf in the kubelet's format.
func pair(t *testing.T, tree kubeadm.Tree) []byte {
	t.Helper()
	block := &pem.Block{Type: "RSA PRIVATE KEY"}
	switch key := tree.Key(t, "kubelet.conf").(type) {
	case *rsa.PrivateKey:
		block.Bytes = x509.MarshalPKCS1PrivateKey(key)
	case *ecdsa.PrivateKey:
		der, err := x509.MarshalECPrivateKey(key)
		require.NoError(t, err)
		block = &pem.Block{Type: "EC PRIVATE KEY", Bytes: der}
	}
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: tree.Certificate(t, "kubelet.conf").Raw})
	return append(cert, pem.EncodeToMemory(block)...)
}

// rotated writes a PEM file where the kubelet rotates it, with the kubelet's link.
func rotated(t *testing.T, tree kubeadm.Tree, data []byte) {
	t.Helper()
	const file = "/var/lib/kubelet/pki/kubelet-client-2026-01-01-00-00-00.pem"
	require.NoError(t, os.MkdirAll(filepath.Dir(tree.Path(file)), 0o755))
	require.NoError(t, os.WriteFile(tree.Path(file), data, 0o600))
	require.NoError(t, os.Symlink(file, tree.Path(clitest.CurrentPEM)))
}

// field returns the value of a field in kubelet.conf, or "" if there is none.
func field(t *testing.T, tree kubeadm.Tree, file, name string) string {
	t.Helper()
	data, err := os.ReadFile(tree.Path(file))
	require.NoError(t, err)
	m := regexp.MustCompile(`(?m)^\s+(?:- )?` + name + `: (\S+)$`).FindSubmatch(data)
	if m == nil {
		return ""
	}
	return string(m[1])
}

// current returns the certificate and key that the kubelet's link refers to.
func current(t *testing.T, tree kubeadm.Tree) (*x509.Certificate, string) {
	t.Helper()
	target, err := os.Readlink(tree.Path(clitest.CurrentPEM))
	require.NoError(t, err)
	if !filepath.IsAbs(target) {
		target = filepath.Join(filepath.Dir(clitest.CurrentPEM), target)
	}
	info, err := os.Stat(tree.Path(target))
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode())
	data, err := os.ReadFile(tree.Path(target))
	require.NoError(t, err)
	both, err := tls.X509KeyPair(data, data)
	require.NoError(t, err, "certificate and key belong together")
	return both.Leaf, target
}

// requirePointed verifies that kubelet.conf refers to the PEM file and is otherwise
// unchanged.
func requirePointed(t *testing.T, tree kubeadm.Tree, was map[string]clitest.FileState) {
	t.Helper()
	const conf = "/etc/kubernetes/kubelet.conf"
	require.Equal(t, clitest.CurrentPEM, field(t, tree, conf, "client-certificate"))
	require.Equal(t, clitest.CurrentPEM, field(t, tree, conf, "client-key"))
	require.Empty(t, field(t, tree, conf, "client-certificate-data"))
	require.Empty(t, field(t, tree, conf, "client-key-data"))
	for _, kept := range []string{"server", "certificate-authority-data", "current-context"} {
		m := regexp.MustCompile(`(?m)^\s*` + kept + `: \S+$`).FindString(was[conf].Data)
		require.NotEmpty(t, m)
		require.Contains(t, clitest.Snapshot(t, tree)[conf].Data, m)
	}
	require.Equal(t, was[conf].Mode, clitest.Snapshot(t, tree)[conf].Mode)
}

func TestTrapKubeletEmbedded(t *testing.T) {
	t.Parallel()
	fresh := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true, KubeletEmbedded: true, Endpoint: "127.0.0.1:7"})
	yesterday := func(t *testing.T, tree kubeadm.Tree) {
		kubeadm.Reissue(t, tree, []string{"kubelet.conf"}, time.Now().Add(-366*24*time.Hour), time.Now().Add(-24*time.Hour))
	}
	for name, set := range map[string]struct {
		set     func(*testing.T, kubeadm.Tree)
		newPair bool
	}{
		"good, pem good":       {func(t *testing.T, tree kubeadm.Tree) { rotated(t, tree, pair(t, tree)) }, false},
		"expired, pem good":    {func(t *testing.T, tree kubeadm.Tree) { p := pair(t, tree); yesterday(t, tree); rotated(t, tree, p) }, false},
		"expired, pem expired": {func(t *testing.T, tree kubeadm.Tree) { yesterday(t, tree); rotated(t, tree, pair(t, tree)) }, true},
		"expired, no pem":      {yesterday, true},
		"for another node, pem good": {func(t *testing.T, tree kubeadm.Tree) { // as kubeadm makes it under another host name
			const conf = "/etc/kubernetes/kubelet.conf"
			rotated(t, tree, pair(t, tree))
			old := clitest.FileText(t, tree, conf)
			require.NoError(t, os.Remove(tree.Path(conf)))
			out := tree.Run(t, "init", "phase", "kubeconfig", "kubelet", "--node-name", "node-b", "--cert-dir", tree.PKI,
				"--control-plane-endpoint", "127.0.0.1:7", "--apiserver-advertise-address", tree.Address)
			require.Zero(t, out.Code, out.Stderr)
			require.NotEqual(t, old, clitest.FileText(t, tree, conf))
			clitest.PutFile(t, tree, "/etc/hostname", "node-a\n")
		}, false},
		"expired, pem damaged": {func(t *testing.T, tree kubeadm.Tree) { yesterday(t, tree); rotated(t, tree, []byte("x")) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			m := clitest.Local(t, fresh.Copy(t))
			set.set(t, m.Tree)
			before, old := clitest.Snapshot(t, m.Tree), clitest.Serials(t, m.Tree)
			code, _, stderr := m.Run(t, "run", "renew")
			require.Equal(t, 0, code, stderr)
			requirePointed(t, m.Tree, before)
			clitest.RequireOnly(t, m.Tree, old)
			leaf, file := current(t, m.Tree)
			require.Equal(t, "system:node:node-a", leaf.Subject.CommonName)
			require.Equal(t, []string{"system:nodes"}, leaf.Subject.Organization)
			require.NoError(t, leaf.CheckSignatureFrom(m.Tree.Certificate(t, "ca")))
			require.True(t, leaf.NotAfter.After(time.Now().Add(90*24*time.Hour)))
			_, known := before[file]
			require.Equal(t, set.newPair, !known, file)
		})
	}
}

// TestTrapKubeletRollback restores the link, the PEM file and kubelet.conf.
func TestTrapKubeletRollback(t *testing.T) {
	t.Parallel()
	tree := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true, Remaining: time.Hour})
	m := clitest.Local(t, tree)
	before := clitest.Snapshot(t, tree)
	code, _, stderr := m.Run(t, append([]string{"run", "renew"},
		clitest.Overlay(t, "- {id: verify, with: {enabled: true}, retry: {attempts: 1}}\n")...)...)
	require.Equal(t, 1, code)
	require.Contains(t, stderr, "verify: ")
	requireRolledBack(t, m, before, "renew", "kubelet_conf", "backup_kubernetes")
}

// TestTrapExpiredRollback checks that expired certificates are not restored if a later
// step fails, and that the run can be resumed.
func TestTrapExpiredRollback(t *testing.T) {
	t.Parallel()
	tree := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true, Remaining: -time.Hour})
	m := clitest.Local(t, tree)
	code, _, stderr := m.Run(t, append([]string{"run", "renew"},
		clitest.Overlay(t, "- {id: verify, with: {enabled: true}, retry: {attempts: 2, delay: 10ms}}\n")...)...)
	require.Equal(t, 5, code, stderr)
	require.Contains(t, stderr, "not restored, because the old certificate has expired")
	require.NotContains(t, stderr, "revert failed")
	for _, name := range clitest.Renewable(tree) {
		c := tree.Certificate(t, name)
		require.True(t, c.NotAfter.After(time.Now()), name)
		require.Equal(t, c.PublicKey, tree.Key(t, name).Public(), name)
	}
	code, _, stderr = m.Run(t, "check")
	require.Zero(t, code, stderr)
}

// TestTrapEverythingExpired renews a node that was off for too long: the configuration
// cannot be read from the API, and special properties of the certificates must be
// preserved.
func TestTrapEverythingExpired(t *testing.T) {
	t.Parallel()
	const validity = 2160 * time.Hour
	for _, v := range kubeadm.Versions() {
		t.Run(v, func(t *testing.T) {
			tree := kubeadm.Layout(t, kubeadm.Options{Version: v, ECDSA: true, Validity: validity})
			end := time.Now().Add(-time.Hour)
			names := append(clitest.Renewable(tree), "kubelet.conf")
			kubeadm.Reissue(t, tree, names, end.Add(-validity), end)
			m := clitest.Local(t, tree)
			old, before := clitest.Certificates(t, tree), clitest.Snapshot(t, tree)
			code, _, _ := m.Run(t, "check")
			require.Equal(t, 4, code)
			_, stdout, _ := m.Run(t, "plan", "renew")
			require.NotContains(t, stdout, "has expired", "a plan tells only what it would leave")
			require.NotContains(t, stdout, "have expired")
			code, _, stderr := m.Run(t, "run", "renew")
			require.Equal(t, 0, code, stderr)
			code, _, _ = m.Run(t, "check")
			require.Equal(t, 0, code)

			for name, is := range clitest.Certificates(t, tree) {
				was := old[name]
				require.IsType(t, &ecdsa.PublicKey{}, is.PublicKey, name)
				require.Equal(t, is.PublicKey, tree.Key(t, name).Public(), name)
				require.NotEqual(t, was.SerialNumber, is.SerialNumber, name)
				require.Equal(t, was.Subject.String(), is.Subject.String(), name)
				require.Equal(t, was.DNSNames, is.DNSNames, name)
				require.Len(t, is.IPAddresses, len(was.IPAddresses), name)
				if v != "1.19.16" { // it knows no other validity than a year
					require.InDelta(t, validity.Hours(), time.Until(is.NotAfter).Hours(), 1, name)
				}
			}
			requirePointed(t, tree, before)
			leaf, _ := current(t, tree)
			require.Equal(t, "system:node:node-a", leaf.Subject.CommonName)
			if v != "1.19.16" { // its "kubeconfig user" knows RSA alone
				require.IsType(t, &ecdsa.PublicKey{}, leaf.PublicKey)
			}
		})
	}
}

// TestTrapExamplesNeedAPI renews expired certificates with the examples that use the API before
// anything is changed: without new certificates it cannot answer.
func TestTrapExamplesNeedAPI(t *testing.T) {
	t.Parallel()
	tree := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true})
	end := time.Now().Add(-time.Hour)
	kubeadm.Reissue(t, tree, append(clitest.Renewable(tree), "kubelet.conf"), end.AddDate(-1, 0, 0), end)
	code, _, stderr := clitest.Local(t, tree).Run(t, "run", "renew", "-f", "../../../playbooks/examples/drain/overlay.yaml", "-f", "../../../playbooks/examples/etcd-snapshot/overlay.yaml")
	require.Zero(t, code, stderr)
}

func decoded(t *testing.T, s string) string {
	t.Helper()
	data, err := base64.StdEncoding.DecodeString(s)
	require.NoError(t, err)
	return string(data)
}

const (
	kubeletCrt = "/var/lib/kubelet/pki/kubelet.crt"
	kubeletKey = "/var/lib/kubelet/pki/kubelet.key"
)

// selfSigned adds the certificate and key that a kubelet created for itself to a tree.
func selfSigned(t *testing.T, tree kubeadm.Tree, end time.Time) {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	c := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "node-a@1700000000"}, DNSNames: []string{"node-a"},
		NotBefore: end.AddDate(-1, 0, 0), NotAfter: end,
	}
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(filepath.Dir(tree.Path(kubeletCrt)), 0o755))
	require.NoError(t, os.WriteFile(tree.Path(kubeletCrt), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o644))
	require.NoError(t, os.WriteFile(tree.Path(kubeletKey),
		pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}), 0o600))
}

// TestTrapKubeletServing has what every cluster older than a year has: the kubelet's
// self-signed serving certificate has expired. That must not roll back a renewal, or skip
// the gates for a healthy control plane.
func TestTrapKubeletServing(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	selfSigned(t, fresh, time.Now().AddDate(0, -1, 0))
	t.Run("the renewal stays", func(t *testing.T) {
		m := clitest.Local(t, fresh.Copy(t))
		old := clitest.Serials(t, m.Tree)
		const finding = "localhost: kubelet-server has expired\n      rm " + kubeletCrt + " " + kubeletKey + " && systemctl restart kubelet\n"
		_, stdout, _ := m.Run(t, "plan", "renew") // which restarts nothing here
		require.Contains(t, stdout, finding)
		code, stdout, stderr := m.Run(t, "run", "renew")
		require.Equal(t, 3, code, stderr)
		require.Contains(t, stdout, finding)
		clitest.RequireOnly(t, m.Tree, old, clitest.Renewable(m.Tree)...)
	})
	t.Run("the gates stay", func(t *testing.T) {
		m := clitest.Local(t, fresh.Copy(t))
		const stoppedKubelet = "#!/bin/sh\nprintf 'LoadState=loaded\\nActiveState=inactive\\nMainPID=0\\n'\n"
		require.NoError(t, os.WriteFile(m.Tree.Path("/usr/local/bin/systemctl"), []byte(stoppedKubelet), 0o755))
		require.NoError(t, os.WriteFile(m.Tree.Path("/usr/local/bin/ctr"), []byte("#!/bin/sh\n"), 0o755))
		_, out, stderr := planOnRealRoots(t, append([]string{"plan", "renew", "-o", "json"}, m.Flags...)...)
		var plan report.Document
		require.NoError(t, json.Unmarshal([]byte(out), &plan), stderr)
		var asked []string
		for _, step := range plan.Hosts[0].Steps {
			if step.Status != engine.StatusSkipped {
				asked = append(asked, step.Action)
			}
		}
		require.Subset(t, asked, []string{"health-gate"}, out)
		_, out, stderr = planOnRealRoots(t, append([]string{"plan", "recover"}, m.Flags...)...)
		require.Contains(t, out+stderr, "the control plane still works with the certificates that have not expired; use 'certbook run renew -")
	})
}

// TestKubeletServingRollback has a running kubelet recreate its serving certificate,
// after the gates, and restores the old one weeks later.
func TestKubeletServingRollback(t *testing.T) {
	t.Parallel()
	program, err := os.Executable()
	require.NoError(t, err)
	box, err := sandbox.New(filepath.Join(t.TempDir(), "sandbox"), program, sandbox.ValidFor)
	require.NoError(t, err)
	m1 := kubeadm.Tree{Root: filepath.Join(box.Dir, "m1")}
	selfSigned(t, m1, time.Now().AddDate(0, -1, 0))
	read := func(file string) string {
		data, err := os.ReadFile(m1.Path(file))
		require.NoError(t, err)
		return string(data)
	}
	const serves = "/run/demo/kubelet-serves.crt"
	old := read(kubeletCrt) + read(kubeletKey)

	clitest.StartSandbox(t, box)
	flags := []string{"--yes", "--run-dir", t.TempDir(), "-i", box.Inventory()}
	code, stdout, stderr := clitest.Certbook(t, append([]string{"run", "renew", "--limit", "m1"}, flags...)...)
	require.Equal(t, 0, code, stderr)
	require.Contains(t, stderr, "  m1  gate                   ok")
	require.NotEqual(t, old, read(kubeletCrt)+read(kubeletKey))
	require.Equal(t, read(kubeletCrt), read(serves))

	run := regexp.MustCompile(`(?m)^run (\S+): ok`).FindStringSubmatch(stdout)
	require.NotNil(t, run)
	code, _, stderr = clitest.Certbook(t, append([]string{"rollback", run[1]}, flags...)...)
	require.Equal(t, 0, code, stderr)
	require.Equal(t, old, read(kubeletCrt)+read(kubeletKey))
	require.Equal(t, read(kubeletCrt), read(serves))
}
