package renew

import (
	"crypto/x509"
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

const adminConf = "/etc/kubernetes/admin.conf"

// signing returns a step that gives one certificate a validity.
func signing(name string, days time.Duration) *RenewCerts {
	return &RenewCerts{Before: schema.Duration(30 * day), Validity: schema.Duration(days * day), Names: []string{name}, Missing: "fail", External: "skip",
		workspace: engine.Workspace{Run: "20260101T000000Z-1", Step: "renew"}}
}

// TestSignsKubeconfig changes two lines, and not past the end of the CA.
func TestSignsKubeconfig(t *testing.T) {
	now := time.Now()
	var old string
	var ca nodetest.Pair
	h, at := masterWith(t, "#!/bin/sh\nexit 127\n", now, func(n *nodetest.FakeNode, own nodetest.Pair) {
		ca = own
		old = "# mine\n" + nodetest.Kubeconfig(t, ca, nodetest.IssueFor(t, &ca, "kubernetes-admin", now.Add(-day), now.Add(year), x509.ExtKeyUsageClientAuth), "prod", "boss")
		n.Put(adminConf, []byte(old))
	})
	a := signing("admin.conf", 7300)
	res := nodetest.RunStep(t, a, h)
	require.Equal(t, ca.Cert.NotAfter.UTC().Format(time.RFC3339), res.Done[0].After["not_after"])
	require.Contains(t, strings.Join(res.Warnings, "\n"), "first run the playbook extend-ca")
	kept, _, _ := strings.Cut(old, "client-certificate-data")
	require.True(t, strings.HasPrefix(nodetest.Text(t, at(adminConf)), kept))
	require.NoDirExists(t, at(a.workspace.Scratch()))
	nodetest.RequireClean(t, signing("admin.conf", 7300), h)
	due := signing("admin.conf", 7300)
	due.Before = schema.Duration(4000 * day)
	nodetest.RequireClean(t, due, h)

	require.NoError(t, a.Revert(t.Context(), h))
	require.Equal(t, old, nodetest.Text(t, at(adminConf)))
	var config any
	require.NoError(t, yaml.Unmarshal([]byte(old), &config))
	inJSON, err := json.MarshalIndent(config, "", " ")
	require.NoError(t, err)
	nodetest.Put(t, at(adminConf), string(inJSON), 0o600)
	_, err = signing("admin.conf", 1825).Check(t.Context(), h)
	require.ErrorContains(t, err, "only kubeadm can renew it")
}

// TestSignerWithoutKeyOfCA must not end as if it had done what was asked.
func TestSignerWithoutKeyOfCA(t *testing.T) {
	h, at := masterWith(t, "", time.Now(), func(*nodetest.FakeNode, nodetest.Pair) {})
	require.NoError(t, os.Remove(at(pkiDir+"ca.key")))
	_, err := (&findWork{Names: []string{"apiserver"}, Validity: schema.Duration(5 * year)}).Check(t.Context(), h)
	require.ErrorContains(t, err, "validity does not apply to apiserver")
	a := signing("apiserver", 0)
	a.AddSANs = []string{"api.example"}
	_, err = a.Check(t.Context(), h)
	require.ErrorContains(t, err, "cannot be changed here")
}
