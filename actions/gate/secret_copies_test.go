package gate

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"certbook/actions/kube"
	"certbook/actions/kube/kubetest"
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

// TestPreflightFindsSecretCopies checks Secrets on only one host of a cluster.
// The search of all namespaces has a time limit. The clock of synctest stands still while the test computes, so a busy
// machine cannot reach that limit.
func TestPreflightFindsSecretCopies(t *testing.T) { synctest.Test(t, preflightFindsSecretCopies) }

func preflightFindsSecretCopies(t *testing.T) {
	n, _ := nodetest.Serving(t)
	now, err := n.Now(t.Context())
	require.NoError(t, err)
	ca := kubetest.NewCA(t, "etcd-ca")
	template := kubetest.Leaf(t, "kube-apiserver-etcd-client")
	template.NotAfter, template.ExtKeyUsage = now.Add(5*nodetest.Day), []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	client := kubetest.Issue(t, ca, template)
	n.Put("/etc/kubernetes/pki/etcd/ca.crt", ca.PEM())
	n.Put("/etc/kubernetes/pki/etcd/ca.key", ca.KeyPEM(t))
	n.Facts, n.Kubeadm = "uid 0\n", "v1.34.3"
	n.API = map[string]string{kube.SecretsPath(): string(secretList(t, "kube-system", "of-my-own",
		map[string][]byte{"etcd-cert": client.PEM(), "etcd-key": client.KeyPEM(t)}))}
	a := &Preflight{MaxClockSkew: schema.Duration(time.Minute), Cluster: true, Copies: true, now: func() time.Time { return now }}
	res, err := a.Check(t.Context(), n)
	require.NoError(t, err)
	require.Len(t, res.Findings, 1)
	require.Contains(t, res.Findings[0].What, "Secret kube-system/of-my-own has a client certificate for etcd (kube-apiserver-etcd-client)")

	first := strings.Replace(n.API[kube.SecretsPath()], "kube-system", "monitoring", 1)
	n.API[kube.SecretsPath()] = strings.Replace(first, `"87"`, `"87","continue":"2"`, 1)
	n.APIErrors = map[string]string{kube.SecretsPath() + "&continue=2": "timeout"}
	res, err = a.Check(t.Context(), n)
	require.NoError(t, err)
	require.Len(t, res.Findings, 1, "a page that fails takes no finding away")
	require.Contains(t, strings.Join(res.Warnings, "\n"), "not all Secrets were searched")

	const maxCopies = 1000
	many := map[string][]byte{}
	for i := range maxCopies + 7 {
		many[fmt.Sprint(i)] = client.PEM()
	}
	n.API[kube.SecretsPath()] = string(secretList(t, "kube-system", "many", many))
	res, err = a.Check(t.Context(), n)
	require.NoError(t, err)
	require.Len(t, res.Findings, maxCopies+1)
	require.Equal(t, "7 more client certificates in Secrets expire soon", res.Findings[maxCopies].What)

	a.Copies = false
	res, err = a.Check(t.Context(), n)
	require.NoError(t, err)
	require.Empty(t, res.Findings, "a later step looks for it")

	a.Cluster, a.Copies = false, true
	res, err = a.Check(t.Context(), n)
	require.NoError(t, err)
	require.Empty(t, res.Findings, "another host looks for it")
}
