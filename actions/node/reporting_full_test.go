//go:build full

package node

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/actions/node/nodetest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestKubeletReachesIPv6 has the real kubectl, and an openssl that says what 1.0.2u says about such an address.
func TestKubeletReachesIPv6(t *testing.T) {
	kubectl := kubeadm.Package(t, "kubernetes-client", "1.17.5", "kubectl")
	l, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip("this machine has no IPv6")
	}
	server := &httptest.Server{Listener: l, TLS: &tls.Config{ClientAuth: tls.RequireAnyClientCert}, Config: &http.Server{
		ReadHeaderTimeout: time.Minute,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"metadata":{"name":"w1"},"spec":{"renewTime":%q}}`, time.Now().Add(time.Hour).Format(time.RFC3339))
		}),
	}}
	server.StartTLS()
	defer server.Close()
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/usr/bin/openssl"), "#!/bin/sh\necho 'getservbyname failure for :1]:6443' >&2\necho 'usage: s_client args' >&2\nexit 1\n", 0o755)
	require.NoError(t, os.Symlink(kubectl, at("/usr/bin/kubectl")))
	nodetest.Put(t, at("/pair"), string(nodePair(t)), 0o600)
	nodetest.Put(t, at("/k"), `current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
users: [{name: u, user: {client-certificate: pair, client-key: pair}}]
clusters: [{name: c, cluster: {server: "`+server.URL+`", insecure-skip-tls-verify: true}}]
`, 0o600)
	layout := kube.Layout{Node: kube.Node{Name: "w1"}, Servers: map[string]string{"/k": server.URL}, Kubelet: kube.Kubelet{Kubeconfig: "/k", ClientPEM: "/pair"}}
	require.Empty(t, ReportingProblem(t.Context(), h, layout))
	server.Close()
	require.Contains(t, ReportingProblem(t.Context(), h, layout), "IPv6 needs OpenSSL 1.1 or kubectl on this host: kubectl: exit status 1")
}
