package renew

import (
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestFailingRequests fails a renewal with each request that fails. The old certificate and key
// stay until both are replaced.
func TestFailingRequests(t *testing.T) {
	now := time.Now()
	nodetest.EachFailure(t, func(failing func(engine.Host) engine.Host) error {
		var old, fresh nodetest.Pair
		real, at := masterWith(t, strings.Replace(kubeadm, "CASE", "", 1), now, func(n *nodetest.FakeNode, ca nodetest.Pair) {
			old = nodetest.IssueFor(t, &ca, "kube-apiserver", now.Add(-time.Hour), now.Add(nodetest.Day), x509.ExtKeyUsageServerAuth)
			fresh = nodetest.IssueFor(t, &ca, "kube-apiserver", now.Add(-time.Hour), now.Add(365*nodetest.Day), x509.ExtKeyUsageServerAuth)
			for file, p := range map[string]nodetest.Pair{apiserver: old, "/new/apiserver": fresh} {
				n.Put(file+".crt", p.CertPEM())
				n.Put(file+".key", p.KeyPEM(t))
			}
		})
		w := engine.Workspace{Run: "20260101T000000Z-1", Step: "renew"}
		a := &RenewCerts{Before: schema.Duration(30 * nodetest.Day), Missing: "fail", External: "fail", workspace: w}
		_, err := a.Check(t.Context(), real)
		require.NoError(t, err)
		err = a.Apply(t.Context(), failing(real))
		pair := nodetest.Text(t, at(apiserver+".crt")) + nodetest.Text(t, at(apiserver+".key"))
		if err == nil {
			require.Equal(t, string(fresh.CertPEM())+string(fresh.KeyPEM(t)), pair)
			require.NoDirExists(t, at(w.Scratch()))
		} else if pair != string(fresh.CertPEM())+string(fresh.KeyPEM(t)) {
			require.Equal(t, string(old.CertPEM())+string(old.KeyPEM(t)), pair)
		}
		return err
	})
}

// TestGivenConfiguration gives kubeadm the file that the step names.
func TestGivenConfiguration(t *testing.T) {
	n, _, now := master(t)
	n.Put("/root/kubeadm.yaml", []byte("kind: ClusterConfiguration\n"))
	n.Mkdir("/root/directory")
	for file, want := range map[string]string{"/root/kubeadm.yaml": "", "/none": "config: no file /none", "/root/directory": "config: /root/directory: "} {
		data, err := (&RenewCerts{Config: file}).chooseConfig(t.Context(), n, hostFacts{now: now})
		if want == "" {
			require.NoError(t, err)
			require.Equal(t, "kind: ClusterConfiguration\n", string(data))
		} else {
			require.ErrorContains(t, err, want)
		}
	}
	_, err := (&RenewCerts{Before: schema.Duration(30 * nodetest.Day), Config: "/none"}).Check(t.Context(), n)
	require.ErrorContains(t, err, "config: no file /none", "a plan says so")
}
