package certs

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestCheckExpiryMemory connects to real servers, which choose their certificate by the
// requested server name.
func TestCheckExpiryMemory(t *testing.T) {
	now := time.Now()
	end := now.Add(20 * nodetest.Day)
	ordinary, held := nodetest.Issue(t, nil, "kube-apiserver", now, now.Add(300*nodetest.Day)), nodetest.Issue(t, nil, nodetest.Loopback+"@1767323045", now.Add(-345*nodetest.Day), end)
	own := nodetest.Issue(t, nil, "localhost@1767323045", now.Add(-366*nodetest.Day), now.Add(-nodetest.Day))
	pair := func(p nodetest.Pair) tls.Certificate {
		return tls.Certificate{Certificate: [][]byte{p.Cert.Raw}, PrivateKey: p.Key}
	}
	servers := map[string]*tls.Config{
		"kube-apiserver": {GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			c := pair(ordinary)
			if hello.ServerName == nodetest.Loopback {
				c = pair(held)
			}
			return &c, nil
		}},
		"kube-controller-manager": {Certificates: []tls.Certificate{pair(own)}},
	}
	root := t.TempDir()
	manifests := filepath.Join(root, "etc/kubernetes/manifests")
	require.NoError(t, os.MkdirAll(manifests, 0o700))
	lay := func(component, port string) {
		manifest := fmt.Sprintf("apiVersion: v1\nkind: Pod\nspec:\n  containers:\n  - {name: %[1]s, command: [%[1]s, --bind-address=127.0.0.1, --secure-port=%[2]s]}\n", component, port)
		require.NoError(t, os.WriteFile(filepath.Join(manifests, component+".yaml"), []byte(manifest), 0o600))
	}
	lay("kube-scheduler", "1") // not running
	for component, config := range servers {
		s := httptest.NewUnstartedServer(http.NotFoundHandler())
		s.TLS = config
		s.StartTLS()
		t.Cleanup(s.Close)
		lay(component, s.URL[len("https://127.0.0.1:"):])
	}
	h, err := host.Local(t.Context(), host.LocalOptions{Root: root})
	require.NoError(t, err)
	t.Cleanup(func() { _ = h.Close() })

	final := false
	look := func() (engine.Result, map[string]Certificate) {
		res, err := (&CheckExpiry{Before: schema.Duration(30 * nodetest.Day), Final: final}).Check(t.Context(), h)
		require.NoError(t, err)
		rows := map[string]Certificate{}
		for _, c := range res.Outputs.(Expiry).Certificates {
			if c.Path == "" {
				rows[c.Name] = c
			}
		}
		return res, rows
	}
	res, rows := look()
	require.Len(t, rows, 2)
	api := rows["kube-apiserver (in memory)"]
	require.Equal(t, "due", api.State)
	require.Equal(t, end.UTC().Format(time.RFC3339), api.NotAfter)
	require.Equal(t, "ok", rows["kube-controller-manager (in memory)"].State, "nothing depends on it")
	require.Equal(t, 19, res.Outputs.(Expiry).DaysLeft)
	require.Zero(t, res.Outputs.(Expiry).Expired)
	require.Empty(t, res.Findings, "a run restarts it")
	require.Empty(t, res.Warnings)
	final = true
	res, _ = look()
	final = false
	require.Contains(t, res.Warnings, "the in-memory certificate of kube-apiserver expires "+end.UTC().Format(time.DateOnly)+
		": a renewal restarts it; also restart metrics-server and other aggregated API servers: "+
		"their loopback certificates expire too")
	require.Contains(t, res.Warnings, "the in-memory certificate of kube-controller-manager expires "+now.Add(-nodetest.Day).UTC().Format(time.DateOnly)+
		": this only matters to clients that verify it, such as a metrics scraper; a restart generates a new one")

	held = ordinary // like a server that does not know the name
	_, rows = look()
	require.NotContains(t, rows, "kube-apiserver (in memory)")
}
