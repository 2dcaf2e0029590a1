package gate

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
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
	item, err := json.Marshal(secret{metadata{name, namespace, map[string]string{"kubectl.kubernetes.io/last-applied-configuration": string(applied)}}, data})
	require.NoError(t, err)
	return fmt.Appendf(nil, `{"kind":"SecretList","metadata":{"resourceVersion":"87"},"items":[%s]}`+"\n", item)
}

// filter runs the real script on a response. It returns what leaves the host, and the copies in that.
func filter(t *testing.T, response []byte, ca *x509.Certificate) ([]byte, []kube.SecretCopy, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", certificatesOnly, "sh", "cat")
	cmd.Stdin = bytes.NewReader(response)
	out, err := cmd.Output()
	require.NoError(t, err)
	copies, err := parseCopies(out, []*x509.Certificate{ca})
	return out, copies, err
}

// TestSecretsLeaveOnlyCertificates runs the real script on a Secret with private keys next
// to, after and inside its certificates.
func TestSecretsLeaveOnlyCertificates(t *testing.T) {
	now := time.Now()
	ca := nodetest.Issue(t, nil, "etcd-ca", now.Add(-nodetest.Day), now.Add(999*nodetest.Day))
	client := nodetest.Issue(t, &ca, "kube-etcd-healthcheck-client", now.Add(-nodetest.Day), now.Add(5*nodetest.Day))
	whole, key := client.CertPEM(), client.KeyPEM(t)
	cut := append(append([]byte{}, whole[:len(whole)-60]...), key...)
	response := secretList(t, "monitoring", "etcd-client-cert", map[string][]byte{
		"etcd-client": whole, "etcd-client-key": key, "etcd-ca": ca.CertPEM(), "both": append(append([]byte{}, whole...), key...), "cut": cut,
		"no-end": append(bytes.Clone(whole[:len(whole)-60]), "password"...),
	})
	out, copies, err := filter(t, response, ca.Cert)
	require.NoError(t, err)
	var page struct{ Items []struct{ PEM []byte } }
	require.NoError(t, json.Unmarshal(out, &page))
	require.Len(t, page.Items, 3)
	for _, item := range page.Items {
		require.Contains(t, string(whole)+string(ca.CertPEM()), string(item.PEM))
	}
	require.Len(t, copies, 2, "the CA is none, and what is cut cannot be read")
	what, cure := copies[0].Due(now, 30*nodetest.Day)
	require.Contains(t, what, "Secret monitoring/etcd-client-cert has a client certificate for etcd (kube-etcd-healthcheck-client) that expires on ")
	require.Contains(t, cure, "kubectl -n monitoring edit secret etcd-client-cert")
	what, _ = copies[0].Due(now, 3*nodetest.Day)
	require.Empty(t, what)
	other := nodetest.Issue(t, nil, "etcd-ca", now.Add(-nodetest.Day), now.Add(999*nodetest.Day))
	_, copies, err = filter(t, response, other.Cert)
	require.NoError(t, err)
	require.Empty(t, copies, "another etcd's")

	out, err = exec.CommandContext(t.Context(), "sh", "-c", certificatesOnly, "sh", "false").Output()
	require.EqualError(t, err, "exit status 1")
	require.Empty(t, out)
}

// TestSecretsOfAnyLength has the end of a certificate at each alignment of base64, and letters that
// look like dashes at the other alignments.
func TestSecretsOfAnyLength(t *testing.T) {
	now := time.Now()
	ca := nodetest.Issue(t, nil, "etcd-ca", now.Add(-nodetest.Day), now.Add(999*nodetest.Day))
	client := nodetest.Issue(t, &ca, "client", now.Add(-nodetest.Day), now.Add(5*nodetest.Day))
	data := map[string][]byte{"crlf": bytes.ReplaceAll(client.CertPEM(), []byte("\n"), []byte("\r\n"))}
	for i := range 3 {
		data[fmt.Sprint(i)] = append(bytes.Replace(client.CertPEM(), []byte("-\n"), []byte("-\n"+strings.Repeat("\n", i)), 1), client.KeyPEM(t)...)
	}
	_, copies, err := filter(t, secretList(t, "default", "a", data), ca.Cert)
	require.NoError(t, err)
	require.Len(t, copies, 4)

	const letters = "\nKKKKKKKKKKK\nEND\n"
	require.Contains(t, base64.StdEncoding.EncodeToString([]byte(letters)), "LS0t")
	out, _, err := filter(t, secretList(t, "default", "a", map[string][]byte{"k": []byte("-----BEGIN CERTIFICATE-----" + letters + "-----END CERTIFICATE-----\n")}), ca.Cert)
	require.NoError(t, err)
	require.Contains(t, string(out), base64.StdEncoding.EncodeToString([]byte(letters[:15])))
}

// TestSecretsNotUnderstood does not take such a response for a list without copies.
func TestSecretsNotUnderstood(t *testing.T) {
	ca := nodetest.Issue(t, nil, "etcd-ca", time.Now(), time.Now().Add(nodetest.Day))
	whole := string(secretList(t, "default", "a", map[string][]byte{"a": []byte("b")}))
	for _, response := range []string{"", "<html>", `{"kind":"Status","code":410}`, whole[:len(whole)-9]} {
		_, _, err := filter(t, []byte(response), ca.Cert)
		require.ErrorContains(t, err, "not the expected JSON", response)
	}
	_, _, err := filter(t, []byte(`{"kind":"SecretList","metadata":{},"items":[]}`), ca.Cert)
	require.NoError(t, err)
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

	first := n.API[kube.SecretsPath()]
	n.API[kube.SecretsPath()] = strings.Replace(first, `"87"`, `"87","continue":"2"`, 1)
	n.APIErrors = map[string]string{kube.SecretsPath() + "&continue=2": "timeout"}
	res, err = a.Check(t.Context(), n)
	require.NoError(t, err)
	require.Len(t, res.Findings, 1, "a page that fails takes no finding away")
	require.Contains(t, strings.Join(res.Warnings, "\n"), "cannot look for copies of etcd's client certificate in Secrets")

	many := map[string][]byte{}
	for i := range maxCopies + 7 {
		many[fmt.Sprint(i)] = client.CertPEM()
	}
	n.API[kube.SecretsPath()] = string(secretList(t, "kube-system", "many", many))
	res, err = a.Check(t.Context(), n)
	require.NoError(t, err)
	require.Len(t, res.Findings, maxCopies+1)
	require.Equal(t, "7 more client certificates for etcd in Secrets expire soon", res.Findings[maxCopies].What)

	a.Cluster = false
	res, err = a.Check(t.Context(), n)
	require.NoError(t, err)
	require.Empty(t, res.Findings, "another host looks for it")
}
