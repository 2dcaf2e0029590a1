//go:build full

package renewal_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestTrapHomes checks that a renewal succeeds if kubeconfigs in homes cannot be updated:
// root uses another cluster, one user has no home and one does not exist. The plan must
// say so.
func TestTrapHomes(t *testing.T) {
	t.Parallel()
	m := clitest.Local(t, clitest.DueMaster(t, "1.34.3"))
	const config, foreign = "/root/.kube/config", "kind: Config\nusers:\n- name: kubernetes-admin\n  user: {token: abc}\n"
	clitest.PutFile(t, m.Tree, config, foreign)
	old := clitest.Certificates(t, m.Tree)
	before := clitest.Snapshot(t, m.Tree)
	users := []string{"--set", "kubeconfig_users=[nobody, no-such-user-here]"}
	found := []string{
		config + " has no certificate of this cluster's administrator, and was not changed",
		"the home directory of nobody, /nonexistent, does not exist",
		`no user "no-such-user-here" on this host`,
	}
	for _, command := range []string{"plan", "run"} {
		args := append([]string{command, "renew"}, users...)
		if command == "plan" {
			args = append(args, "--detailed-exitcode")
		}
		code, stdout, stderr := m.Run(t, args...)
		require.Equal(t, 3, code, stderr)
		for _, f := range found {
			require.Contains(t, stdout, f)
		}
		require.Equal(t, foreign, clitest.FileText(t, m.Tree, config))
	}
	requireRenewed(t, m.Tree, old, before)
}

// changedLines returns the fields that differ between two texts, with their new values.
// All other lines must be equal.
func changedLines(t *testing.T, before, after string) map[string]string {
	t.Helper()
	was, is := strings.Split(before, "\n"), strings.Split(after, "\n")
	require.Len(t, is, len(was))
	changed := map[string]string{}
	for i := range was {
		if was[i] != is[i] {
			field, value, _ := strings.Cut(strings.TrimSpace(is[i]), ": ")
			require.NotContains(t, changed, field)
			changed[field] = value
		}
	}
	return changed
}

// TestTrapEditedKubeconfigs renews kubeconfigs that were edited by hand: admin.conf has
// another cluster first, whose CA begins with an empty line; one has comments and a
// bundle; a third refers to files. Only the certificate and key of the current user may
// change.
func TestTrapEditedKubeconfigs(t *testing.T) {
	t.Parallel()
	m := clitest.Local(t, clitest.DueMaster(t, "1.34.3"))
	tree := m.Tree
	b64 := func(file string) string {
		return base64.StdEncoding.EncodeToString([]byte(clitest.FileText(t, tree, file)))
	}
	const pki = "/etc/kubernetes/pki/"
	ours := b64(pki + "ca.crt")
	edit := func(conf string, pairs ...string) {
		data := clitest.FileText(t, tree, "/etc/kubernetes/"+conf)
		for i := 0; i < len(pairs); i += 2 {
			require.Contains(t, data, pairs[i])
			data = strings.Replace(data, pairs[i], pairs[i+1], 1)
		}
		clitest.PutFile(t, tree, "/etc/kubernetes/"+conf, data)
	}
	edit("admin.conf",
		ours, base64.StdEncoding.EncodeToString([]byte("\n"+clitest.FileText(t, tree, pki+"ca.crt"))),
		"clusters:\n", "clusters:\n- cluster:\n    certificate-authority-data: "+b64(pki+"etcd/ca.crt")+"\n    server: https://b:6443\n  name: b\n",
		"contexts:\n", "contexts:\n- context:\n    cluster: b\n    user: b\n  name: b\n",
		"users:\n", "users:\n- name: b\n  user:\n    client-certificate-data: "+b64(pki+"etcd/peer.crt")+"\n    client-key-data: "+b64(pki+"etcd/peer.key")+"\n",
	)
	edit("controller-manager.conf",
		"apiVersion", "# the team's notes\napiVersion", ours, base64.StdEncoding.EncodeToString([]byte(clitest.FileText(t, tree, pki+"ca.crt")+clitest.FileText(t, tree, pki+"front-proxy-ca.crt")))+" # two of them",
		"users:\n", "\nusers:\n")
	scheduler := clitest.FileText(t, tree, "/etc/kubernetes/scheduler.conf")
	for field, file := range map[string]string{"client-certificate": "scheduler.crt", "client-key": "pki/scheduler.key", "certificate-authority": "pki/ca.crt"} {
		value := regexp.MustCompile(field + `-data: (\S+)`).FindStringSubmatch(scheduler)
		edit("scheduler.conf", value[0], field+": "+file)
		if file != "pki/ca.crt" {
			clitest.PutFile(t, tree, "/etc/kubernetes/"+file, decoded(t, value[1]))
		}
	}
	before := clitest.Snapshot(t, tree)
	code, _, stderr := m.Run(t, "plan", "renew", "--detailed-exitcode")
	require.Equal(t, 3, code, stderr)
	code, _, stderr = m.Run(t, "run", "renew")
	require.Equal(t, 0, code, stderr)
	ca := x509.NewCertPool()
	ca.AddCert(tree.Certificate(t, "ca"))
	for conf, cn := range map[string]string{"admin.conf": "kubernetes-admin", "controller-manager.conf": "system:kube-controller-manager", "scheduler.conf": "system:kube-scheduler"} {
		changed := changedLines(t, before["/etc/kubernetes/"+conf].Data, clitest.FileText(t, tree, "/etc/kubernetes/"+conf))
		require.Len(t, changed, 2, conf)
		both, err := tls.X509KeyPair([]byte(decoded(t, changed["client-certificate-data"])), []byte(decoded(t, changed["client-key-data"])))
		require.NoError(t, err, conf)
		require.Equal(t, cn, both.Leaf.Subject.CommonName)
		_, err = both.Leaf.Verify(x509.VerifyOptions{Roots: ca, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}, CurrentTime: time.Now().Add(90 * 24 * time.Hour)})
		require.NoError(t, err, conf)
	}
	require.Equal(t, before["/etc/kubernetes/kubelet.conf"], clitest.Snapshot(t, tree)["/etc/kubernetes/kubelet.conf"])
	code, _, stderr = m.Run(t, "check")
	require.Equal(t, 0, code, stderr)
}

// TestTrapKubeletForms has the kubelet's certificate as on old machines: in two files from
// the first bootstrap, as a broken link, as a file that the kubelet cannot rotate, or with
// rotation disabled.
func TestTrapKubeletForms(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	const (
		dir  = "/var/lib/kubelet/pki/"
		conf = "/etc/kubernetes/kubelet.conf"
	)
	for name, c := range map[string]struct {
		set     func(*testing.T, kubeadm.Tree)
		newPair bool
		found   string
	}{
		"two old files": {set: func(t *testing.T, tree kubeadm.Tree) {
			old := strings.SplitAfter(string(pair(t, tree)), "-----END CERTIFICATE-----\n")
			clitest.PutFile(t, tree, dir+"kubelet-client.crt", old[0])
			clitest.PutFile(t, tree, dir+"kubelet-client.key", old[1])
			clitest.PutFile(t, tree, conf, "# of the first day\n"+strings.NewReplacer("client-certificate: "+clitest.CurrentPEM, "client-certificate: "+dir+"kubelet-client.crt",
				"client-key: "+clitest.CurrentPEM, "client-key: "+dir+"kubelet-client.key").Replace(clitest.FileText(t, tree, conf)))
		}},
		"a link to nowhere": {newPair: true, set: func(t *testing.T, tree kubeadm.Tree) {
			target, err := os.Readlink(tree.Path(clitest.CurrentPEM))
			require.NoError(t, err)
			require.NoError(t, os.Remove(tree.Path(filepath.Join(dir, filepath.Base(target)))))
		}},
		"a plain file": {found: clitest.CurrentPEM + " is a regular file instead of a symbolic link", set: func(t *testing.T, tree kubeadm.Tree) {
			data := clitest.FileText(t, tree, tree.CertFile("kubelet.conf")[len(tree.Root):])
			require.NoError(t, os.Remove(tree.Path(clitest.CurrentPEM)))
			clitest.PutFile(t, tree, clitest.CurrentPEM, data)
		}},
		"rotation is off": {found: "/var/lib/kubelet/config.yaml disables rotation of the kubelet's client certificate", set: func(t *testing.T, tree kubeadm.Tree) {
			const config = "/var/lib/kubelet/config.yaml"
			clitest.PutFile(t, tree, config, strings.Replace(clitest.FileText(t, tree, config), "rotateCertificates: true", "rotateCertificates: false", 1))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			m := clitest.Local(t, fresh.Copy(t))
			c.set(t, m.Tree)
			before := clitest.FileText(t, m.Tree, conf)
			code, stdout, stderr := m.Run(t, "run", "renew")
			if c.found != "" {
				require.Equal(t, 3, code, stderr)
				require.Contains(t, stdout, c.found)
				require.Equal(t, before, clitest.FileText(t, m.Tree, conf))
				return
			}
			require.Equal(t, 0, code, stderr)
			for field, file := range changedLines(t, before, clitest.FileText(t, m.Tree, conf)) {
				require.Contains(t, []string{"client-certificate", "client-key"}, field)
				require.Equal(t, clitest.CurrentPEM, file)
			}
			require.Equal(t, clitest.CurrentPEM, field(t, m.Tree, conf, "client-certificate"))
			leaf, _ := current(t, m.Tree)
			require.Equal(t, "system:node:node-a", leaf.Subject.CommonName)
			require.Equal(t, c.newPair, time.Since(leaf.NotBefore) < 30*time.Minute && leaf.NotAfter.After(time.Now().Add(350*24*time.Hour)))
		})
	}
}

// TestTrapChain has a cluster with an intermediate CA: servers and clients send it with
// their certificates, and all kubeconfigs trust only the root.
func TestTrapChain(t *testing.T) {
	t.Parallel()
	m := clitest.Local(t, clitest.DueMaster(t, "1.34.3"))
	tree := m.Tree
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	top := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "root"}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(20 * 365 * 24 * time.Hour), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	encode := func(template *x509.Certificate, public any) string {
		der, err := x509.CreateCertificate(rand.Reader, template, top, public, key)
		require.NoError(t, err)
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	root := encode(top, key.Public())
	old := tree.Certificate(t, "ca")
	template := *old
	template.SerialNumber, template.AuthorityKeyId, template.SignatureAlgorithm = big.NewInt(2), nil, x509.UnknownSignatureAlgorithm
	was, middle := clitest.FileText(t, tree, "/etc/kubernetes/pki/ca.crt"), encode(&template, old.PublicKey)
	b64 := base64.StdEncoding.EncodeToString
	for _, conf := range []string{"admin.conf", "super-admin.conf", "controller-manager.conf", "scheduler.conf", "kubelet.conf"} {
		file := "/etc/kubernetes/" + conf
		clitest.PutFile(t, tree, file, strings.ReplaceAll(clitest.FileText(t, tree, file), b64([]byte(was)), b64([]byte(root))))
	}
	clitest.PutFile(t, tree, "/etc/kubernetes/pki/ca.crt", middle)
	const apiserver, admin = "/etc/kubernetes/pki/apiserver.crt", "/etc/kubernetes/admin.conf"
	clitest.PutFile(t, tree, apiserver, clitest.FileText(t, tree, apiserver)+middle)
	client := field(t, tree, admin, "client-certificate-data")
	clitest.PutFile(t, tree, admin, strings.Replace(clitest.FileText(t, tree, admin), client, b64([]byte(decoded(t, client)+middle)), 1))

	before := clitest.FileText(t, tree, admin)
	code, _, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 0, code, stderr)
	code, stdout, _ := m.Run(t, "check")
	require.Zero(t, code, "a kubeconfig may trust the root of the chain: %s", stdout)
	changed := changedLines(t, before, clitest.FileText(t, tree, admin))
	require.Len(t, changed, 2, "the root stays the CA of the cluster")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(root))
	for name, chain := range map[string]string{"apiserver": clitest.FileText(t, tree, apiserver), "admin.conf": decoded(t, changed["client-certificate-data"])} {
		require.True(t, strings.HasSuffix(chain, middle), name)
		between := x509.NewCertPool()
		between.AppendCertsFromPEM([]byte(chain))
		_, err := tree.Certificate(t, name).Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}, CurrentTime: time.Now().Add(90 * 24 * time.Hour)})
		require.NoError(t, err, name)
	}
}
