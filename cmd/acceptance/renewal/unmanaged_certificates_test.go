//go:build full

package renewal_test

import (
	"bytes"
	"os"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestTrapServedFromElsewhere has an API server with a certificate of another CA that
// expires in five days. There are also kubeadm's own certificate, which has expired and is
// not used, and an expired one that nothing refers to.
func TestTrapServedFromElsewhere(t *testing.T) {
	t.Parallel()
	tree, other := clitest.DueMaster(t, "1.34.3"), kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true})
	now := time.Now()
	kubeadm.Reissue(t, tree, []string{"apiserver"}, now.Add(-48*time.Hour), now.Add(-time.Hour))
	kubeadm.Reissue(t, other, []string{"apiserver"}, now.Add(-300*24*time.Hour), now.Add(5*24*time.Hour))
	kubeadm.Reissue(t, other, []string{"front-proxy-client"}, now.Add(-48*time.Hour), now.Add(-time.Hour))
	require.NoError(t, os.MkdirAll(tree.Path("/etc/ssl/corp"), 0o755))
	clitest.CopyFile(t, other.CertFile("apiserver"), tree.Path("/etc/ssl/corp/api.crt"))
	clitest.CopyFile(t, other.CertFile("front-proxy-client"), tree.Path("/etc/kubernetes/pki/sni.crt"))
	manifest := tree.Path("/etc/kubernetes/manifests/kube-apiserver.yaml")
	data, err := os.ReadFile(manifest)
	require.NoError(t, err)
	changed := bytes.Replace(data, []byte("--tls-cert-file=/etc/kubernetes/pki/apiserver.crt"), []byte("--tls-cert-file=/etc/ssl/corp/api.crt"), 1)
	require.NotEqual(t, data, changed)
	require.NoError(t, os.WriteFile(manifest, changed, 0o600))

	m, old := clitest.Local(t, tree), clitest.Serials(t, tree)
	code, stdout, stderr := m.Run(t, "run", "renew")
	require.Equal(t, 3, code, stderr)
	require.Contains(t, stdout, "the certificate of kube-apiserver in /etc/ssl/corp/api.crt (--tls-cert-file) expires on ")
	require.Contains(t, stdout, "/etc/kubernetes/pki/sni.crt expired on ")
	clitest.RequireOnly(t, tree, old, without(clitest.Renewable(tree), "apiserver")...)

	code, stdout, _ = m.Run(t, "check", "--all")
	require.Equal(t, 3, code)
	require.Regexp(t, `apiserver +UNUSED `, stdout)
	require.Regexp(t, `/etc/ssl/corp/api.crt +DUE .* 4d +kubernetes +its issuer`, stdout)
}
