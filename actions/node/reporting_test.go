package node

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/engine"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestKubeletReachesAPI connects to a server like the kubelet, with its certificate, and with tools that
// every host has.
func TestKubeletReachesAPI(t *testing.T) {
	pair := filepath.Join(t.TempDir(), "kubelet-client-current.pem")
	require.NoError(t, os.WriteFile(pair, nodePair(t), 0o600))
	var mu sync.Mutex // guards the server's response
	renewed, status := time.Now(), http.StatusOK
	answers := func(at time.Time, code int) {
		mu.Lock()
		defer mu.Unlock()
		renewed, status = at, code
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if r.URL.Path != "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/w1" || r.TLS.PeerCertificates[0].Subject.CommonName != "system:node:w1" {
			status = http.StatusForbidden
		}
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"metadata":{"name":"w1"},"spec":{"renewTime":%q}}`, renewed.Format(time.RFC3339Nano))
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()

	node := hosttest.NewFake()
	node.Advance(time.Since(must(node.Now(t.Context()))))
	node.Handle("sh", func(ctx context.Context, c engine.Command) (engine.Output, error) {
		out, err := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...).Output()
		return engine.Output{Stdout: out}, err
	})
	layout := kube.Layout{Node: kube.Node{Name: "w1"}, Servers: map[string]string{"/k": server.URL}, Kubelet: kube.Kubelet{Kubeconfig: "/k", ClientPEM: pair}}
	require.Empty(t, ReportingProblem(t.Context(), node, layout))
	answers(time.Now().Add(-time.Hour), http.StatusOK)
	require.Contains(t, ReportingProblem(t.Context(), node, layout), "the kubelet of node w1 does not report")
	answers(time.Now(), http.StatusUnauthorized)
	require.Contains(t, ReportingProblem(t.Context(), node, layout), "rejects the kubelet's certificate")
	server.Close()
	require.NotEmpty(t, ReportingProblem(t.Context(), node, layout))
}

func must[T any](v T, _ error) T { return v }

// nodePair returns a kubelet's certificate and key in one file.
func nodePair(t *testing.T) []byte {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "system:node:w1"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	require.NoError(t, err)
	private, err := x509.MarshalECPrivateKey(key)
	require.NoError(t, err)
	return append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: private})...)
}
