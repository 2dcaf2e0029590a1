//go:build full

package cas_test

import (
	"crypto/x509"
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// signCAsAgain replaces the CAs of a master as an administrator would, with 'openssl x509 -req -signkey'.
// Without extensions, the result is of version 1.
func signCAsAgain(t *testing.T, tree kubeadm.Tree, extensions string) {
	t.Helper()
	dir := t.TempDir()
	for _, name := range allCAs {
		cert, key := tree.CertFile(name), tree.KeyFile(name)
		old := nodetest.Text(t, cert)
		askOpenSSL(t, "x509", "-x509toreq", "-in", cert, "-signkey", key, "-out", dir+"/request")
		args := []string{"x509", "-req", "-in", dir + "/request", "-signkey", key, "-days", "3650", "-out", cert}
		if extensions != "" {
			nodetest.Put(t, dir+"/extensions", extensions, 0o600)
			args = append(args, "-extfile", dir+"/extensions")
		}
		askOpenSSL(t, args...)
		require.Empty(t, tree.Certificate(t, name).SubjectKeyId)
		configs, err := filepath.Glob(tree.Path("/etc/kubernetes/*.conf"))
		require.NoError(t, err)
		encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
		for _, file := range configs {
			nodetest.Put(t, file, strings.ReplaceAll(nodetest.Text(t, file), encode(old), encode(nodetest.Text(t, cert))), 0o600)
		}
	}
}

func TestCAsOfOldClusters(t *testing.T) {
	t.Parallel()
	master := clitest.OnLoopback(t, kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true}))
	force := []string{"renew", "--set", "force=true"}

	// extends requires that the present certificates verify with the extended CA, and renewed ones also strictly.
	extends := func(t *testing.T, s caSite) {
		t.Helper()
		m1 := s.trees["m1"]
		if len(m1.Certificate(t, "apiserver").AuthorityKeyId) == 0 {
			said := s.goes(t, clitest.AttentionCode, "extend-ca")
			require.Regexp(t, "x509_strict', refuse the certificates of ca, etcd-ca, front-proxy-ca .* certbook run renew --set force=true", said)
		}
		s.mends(t, "extend-ca")
		roots := x509.NewCertPool()
		roots.AddCert(m1.Certificate(t, "ca"))
		_, err := m1.Certificate(t, "apiserver").Verify(x509.VerifyOptions{Roots: roots})
		require.NoError(t, err)
		s.goes(t, 0, force...)
		for ca, leaf := range map[string]string{"ca": "apiserver", "etcd-ca": "etcd-peer", "front-proxy-ca": "front-proxy-client"} {
			askOpenSSL(t, "verify", "-x509_strict", "-check_ss_sig", "-no-CApath", "-CAfile", m1.CertFile(ca), m1.CertFile(leaf))
		}
	}
	t.Run("version 1 is extended", func(t *testing.T) {
		t.Parallel()
		s := newCASite(t, map[string]kubeadm.Tree{"m1": master})
		signCAsAgain(t, s.trees["m1"], "")
		extends(t, s) // The leaves still name the key identifier of the original CA.
	})
	t.Run("version 1 renews and is rotated", func(t *testing.T) {
		t.Parallel()
		s := newCASite(t, map[string]kubeadm.Tree{"m1": master})
		m1 := s.trees["m1"]
		signCAsAgain(t, m1, "")
		require.NoError(t, os.Remove(m1.Path("/etc/kubernetes/kubelet.conf")))
		s.goes(t, 0, force...)
		require.Equal(t, 1, m1.Certificate(t, "ca").Version)
		old := s.pki(t, "m1", "ca.crt")
		s.goes(t, clitest.AttentionCode, "rotate-ca")
		s.goes(t, clitest.AttentionCode, "rotate-ca")
		require.True(t, verifies(t, old, s.pki(t, "m1", "apiserver.crt")), "clients with the old CA trust the API server")
		s.goes(t, 0, "rotate-ca", "--set", "stage=drop")
		s.accepted(t)
		require.False(t, verifies(t, old, s.pki(t, "m1", "apiserver.crt")))
	})
	t.Run("no key identifier", func(t *testing.T) {
		t.Parallel()
		s := newCASite(t, map[string]kubeadm.Tree{"m1": master})
		signCAsAgain(t, s.trees["m1"], "basicConstraints=critical,CA:TRUE\nkeyUsage=critical,digitalSignature,keyEncipherment,keyCertSign\n"+
			"subjectKeyIdentifier=none\nauthorityKeyIdentifier=none\n")
		s.goes(t, 0, force...)
		require.Empty(t, s.trees["m1"].Certificate(t, "apiserver").AuthorityKeyId)
		extends(t, s)
	})
}
