package gate

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/kube"
	"certbook/actions/kube/kubetest"
	"certbook/actions/node"
	"certbook/actions/node/nodetest"
	"certbook/engine"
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

// TestCopiesInASecret counts only what etcd's own CA has signed.
func TestCopiesInASecret(t *testing.T) {
	now := time.Now()
	ca := nodetest.Issue(t, nil, "etcd-ca", now.Add(-nodetest.Day), now.Add(999*nodetest.Day))
	other := nodetest.Issue(t, nil, "etcd-ca", now.Add(-nodetest.Day), now.Add(999*nodetest.Day))
	client := nodetest.Issue(t, &ca, "kube-etcd-healthcheck-client", now.Add(-nodetest.Day), now.Add(5*nodetest.Day))
	secret := kubeapi.Holder{Namespace: "monitoring", Name: "etcd-client-cert", Blocks: []kubeapi.Block{{Cert: ca.Cert}, {Cert: client.Cert}}}

	copies := copiesIn(secret, []*x509.Certificate{ca.Cert})
	require.Len(t, copies, 1, "the CA is no copy")
	what, cure := copies[0].Due(now, 30*nodetest.Day)
	require.Contains(t, what, "Secret monitoring/etcd-client-cert has a client certificate for etcd (kube-etcd-healthcheck-client) that expires on ")
	require.Contains(t, cure, "kubectl -n monitoring edit secret etcd-client-cert")
	what, _ = copies[0].Due(now, 3*nodetest.Day)
	require.Empty(t, what)

	require.Empty(t, copiesIn(secret, []*x509.Certificate{other.Cert}), "it is another etcd's")
	secret.Name = "a; reboot"
	require.Empty(t, copiesIn(secret, []*x509.Certificate{ca.Cert}), "that name is not safe in a command")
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

func TestOnlySecretsOfTheAdministratorAreFindings(t *testing.T) {
	n, _ := nodetest.Serving(t)
	ca := kubetest.NewCA(t, "etcd-ca")
	n.Put("/etc/kubernetes/pki/etcd/ca.crt", ca.PEM())
	layout, err := node.Survey(t.Context(), n)
	require.NoError(t, err)
	secret := func(namespace string, daysLeft int, usages ...x509.ExtKeyUsage) string {
		template := kubetest.Leaf(t, "m1")
		template.NotAfter, template.ExtKeyUsage = kubetest.Noon.AddDate(0, 0, daysLeft), usages
		return string(secretList(t, namespace, "copy", map[string][]byte{"cert": kubetest.Issue(t, ca, template).PEM()}))
	}
	search := func() ([]engine.Finding, []string, error) {
		return secretCopies(t.Context(), n, layout, kube.Inventory(layout, nil), kubetest.Noon, secretsDue)
	}
	const client, server = x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth
	for name, c := range map[string]struct {
		list               string
		findings, doubtful int
	}{
		"served by etcd":       {secret("shop", 5, server, client), 0, 1},
		"for every usage":      {secret("shop", 5), 0, 1},
		"not due":              {secret("shop", 50, server, client), 0, 0},
		"only for clients":     {secret("monitoring", 5, client), 1, 0},
		"in kube-system":       {secret("kube-system", -5, server, client), 1, 0},
		"expired for too long": {secret("kube-system", -40, client), 0, 1},
	} {
		n.API = map[string]string{kube.SecretsPath(): c.list}
		findings, doubtful, err := search()
		require.NoError(t, err)
		require.Len(t, findings, c.findings, name)
		require.Len(t, doubtful, c.doubtful, name)
	}

	n.API = map[string]string{systemSecretsPath(): secret("kube-system", 5, client)}
	n.APIErrors = map[string]string{kube.SecretsPath(): "timeout"}
	findings, _, err := search()
	require.Error(t, err)
	require.Len(t, findings, 1, "the Secrets of tenants hide none of kube-system")
}
