package gate

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/actions/node/nodetest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// secretList returns a response of the API server with one Secret.
func secretList(t *testing.T, namespace, name string, data map[string][]byte) []byte {
	t.Helper()
	type metadata struct {
		Name        string            `json:"name"`
		Namespace   string            `json:"namespace"`
		Annotations map[string]string `json:"annotations"`
	}
	type secret struct {
		Metadata metadata          `json:"metadata"`
		Data     map[string][]byte `json:"data"`
	}
	applied, err := json.Marshal(data)
	require.NoError(t, err)
	out, err := json.Marshal(map[string]any{"kind": "SecretList", "items": []secret{{
		metadata{name, namespace, map[string]string{"kubectl.kubernetes.io/last-applied-configuration": string(applied)}}, data,
	}}})
	require.NoError(t, err)
	return out
}

// TestSecretsLeaveOnlyCertificates runs the real script on a Secret with private keys next
// to, after and inside its certificates.
func TestSecretsLeaveOnlyCertificates(t *testing.T) {
	now := time.Now()
	ca := nodetest.Issue(t, nil, "etcd-ca", now.Add(-nodetest.Day), now.Add(999*nodetest.Day))
	client := nodetest.Issue(t, &ca, "kube-etcd-healthcheck-client", now.Add(-nodetest.Day), now.Add(5*nodetest.Day))
	whole, key := client.CertPEM(), client.KeyPEM(t)
	cut := append(append([]byte{}, whole[:len(whole)-60]...), key...)
	file := filepath.Join(t.TempDir(), "answer")
	require.NoError(t, os.WriteFile(file, secretList(t, "monitoring", "etcd-client-cert", map[string][]byte{
		"etcd-client": whole, "etcd-client-key": key, "etcd-ca": ca.CertPEM(), "both": append(append([]byte{}, whole...), key...), "cut": cut,
	}), 0o600))
	out, err := exec.CommandContext(t.Context(), "sh", "-c", certificatesOnly, "sh", file, "cat").Output()
	require.NoError(t, err)
	require.NotContains(t, string(out), "PRIVATE")
	body := string(key[len("-----BEGIN EC PRIVATE KEY-----\n"):][:40])
	require.NotContains(t, string(out), body)
	require.NotContains(t, string(out), base64.StdEncoding.EncodeToString(key)[:60])

	copies := kube.ParseSecretCopies(out, []*x509.Certificate{ca.Cert})
	require.Len(t, copies, 2, "the CA is none, and what is cut cannot be read")
	what, cure := copies[0].Due(now, 30*nodetest.Day)
	require.Contains(t, what, "Secret monitoring/etcd-client-cert has a client certificate for etcd (kube-etcd-healthcheck-client) that expires on ")
	require.Contains(t, cure, "kubectl -n monitoring edit secret etcd-client-cert")
	what, _ = copies[0].Due(now, 3*nodetest.Day)
	require.Empty(t, what)
	other := nodetest.Issue(t, nil, "etcd-ca", now.Add(-nodetest.Day), now.Add(999*nodetest.Day))
	require.Empty(t, kube.ParseSecretCopies(out, []*x509.Certificate{other.Cert}), "another etcd's")

	out, err = exec.CommandContext(t.Context(), "sh", "-c", certificatesOnly, "sh", file, "false").Output()
	require.Error(t, err)
	require.Empty(t, out)
}

// TestSecretsPagination reads all pages of a response.
func TestSecretsPagination(t *testing.T) {
	now := time.Now()
	ca := nodetest.Issue(t, nil, "etcd-ca", now.Add(-nodetest.Day), now.Add(999*nodetest.Day))
	dir := t.TempDir()
	for page, name := range map[string]string{"url": "one", "url&continue=eyJ2Ijo": "two"} {
		client := nodetest.Issue(t, &ca, name, now.Add(-nodetest.Day), now.Add(5*nodetest.Day))
		answer := secretList(t, "default", name, map[string][]byte{"tls.crt": client.CertPEM()})
		if name == "one" {
			answer = bytes.Replace(answer, []byte(`{"items"`), []byte(`{"metadata":{"resourceVersion":"87","continue":"eyJ2Ijo"},"items"`), 1)
		}
		require.NoError(t, os.WriteFile(filepath.Join(dir, page), answer, 0o600))
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-c", certificatesOnly, "sh", "url", "cat")
	cmd.Dir = dir
	out, err := cmd.Output()
	require.NoError(t, err)
	var names []string
	for _, c := range kube.ParseSecretCopies(out, []*x509.Certificate{ca.Cert}) {
		names = append(names, c.Namespace+"/"+c.Secret+" "+c.Leaf.Subject.CommonName)
	}
	require.Equal(t, []string{"default/one one", "default/two two"}, names)
}

// TestPreflightFindsSecretCopies checks Secrets on only one host of a cluster.
func TestPreflightFindsSecretCopies(t *testing.T) {
	n, _ := nodetest.Serving(t)
	now, err := n.Now(t.Context())
	require.NoError(t, err)
	ca := nodetest.Issue(t, nil, "etcd-ca", now.Add(-nodetest.Day), now.Add(999*nodetest.Day))
	client := nodetest.Issue(t, &ca, "kube-apiserver-etcd-client", now.Add(-nodetest.Day), now.Add(5*nodetest.Day))
	n.Put("/etc/kubernetes/pki/etcd/ca.crt", ca.CertPEM())
	n.Put("/etc/kubernetes/pki/etcd/ca.key", ca.KeyPEM(t))
	n.Facts, n.Kubeadm = "uid 0\n", "v1.34.3"
	n.API = map[string]string{kube.SecretsPath(): string(secretList(t, "kube-system", "of-my-own",
		map[string][]byte{"etcd-cert": client.CertPEM(), "etcd-key": client.KeyPEM(t)}))}
	a := &Preflight{MaxClockSkew: schema.Duration(time.Minute), Cluster: true, now: func() time.Time { return now }}
	res, err := a.Check(t.Context(), n)
	require.NoError(t, err)
	require.Len(t, res.Findings, 1)
	require.Contains(t, res.Findings[0].What, "Secret kube-system/of-my-own has a client certificate for etcd (kube-apiserver-etcd-client)")
	a.Cluster = false
	res, err = a.Check(t.Context(), n)
	require.NoError(t, err)
	require.Empty(t, res.Findings, "another host looks for it")
}
