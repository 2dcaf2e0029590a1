//go:build full || e2e

package light_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/light"
)

// This file makes the connections of a cluster with the files as they are on disk. It shares no code with Certbook:
// the real servers and clients decide.

const (
	pki      = "/etc/kubernetes/pki/"
	endpoint = "api.example"

	serviceNetwork = "10.233.0.0/18"
	serviceAddress = "10.233.0.1"
)

// master is a light host with the means to damage it.
type master struct {
	*light.Host
	intact map[string]savedFile
	keys   map[string]keyPair // by their type
	undo   map[string]func()  // for changes that are not in files
}

// credential is a certificate with its key, and the connection that needs it.
type credential struct {
	name    string // as kubeadm calls it
	ca      string
	connect func(*testing.T, master) error
}

func credentials() []credential {
	return []credential{
		{"apiserver", "ca", podsAndNodesConnect},
		{"apiserver-kubelet-client", "ca", readsLogs},
		{"front-proxy-client", "front-proxy-ca", actsAsFrontProxy},
		{"apiserver-etcd-client", "etcd-ca", callsEtcd("apiserver-etcd-client", "2379", "127.0.0.1")},
		{"etcd-server", "etcd-ca", callsEtcd("etcd-healthcheck-client", "2379", "127.0.0.1", "192.0.2.11")},
		{"etcd-peer", "etcd-ca", callsEtcd("etcd-peer", "2380", "192.0.2.11")},
		{"admin.conf", "ca", kubectlGets("admin.conf", "/apis/rbac.authorization.k8s.io/v1/clusterroles/view")},
		{"scheduler.conf", "ca", kubectlGets("scheduler.conf", "/api/v1/pods")},
		{"controller-manager.conf", "ca", kubectlGets("controller-manager.conf", "/api/v1/serviceaccounts")},
		{"kubelet.conf", "ca", kubectlGets("kubelet.conf", "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/node-a")},
	}
}

// kubectlGets asks for something that the user of a kubeconfig needs in its role.
func kubectlGets(kubeconfig, path string) func(*testing.T, master) error {
	return func(t *testing.T, m master) error {
		out := m.Run(t, "kubectl --request-timeout=1m --kubeconfig /etc/kubernetes/"+kubeconfig+" get --raw "+path)
		if out.Code != 0 {
			return errors.New(out.Stderr)
		}
		return nil
	}
}

func callsEtcd(client, port string, addresses ...string) func(*testing.T, master) error {
	return func(t *testing.T, m master) (err error) {
		for _, address := range addresses {
			call := request{client: client, ca: m.Read(t, pki+"etcd/ca.crt"), url: "https://" + net.JoinHostPort(address, port) + "/version"}
			_, problem := call.send(t, m)
			err = errors.Join(err, problem)
		}
		return err
	}
}

// podsAndNodesConnect verifies the API server under each name that pods, components and people use.
func podsAndNodesConnect(t *testing.T, m master) (err error) {
	for _, name := range []string{serviceAddress, "kubernetes.default.svc", endpoint, m.Address} {
		_, problem := request{ca: m.Read(t, pki+"ca.crt"), serverName: name, url: m.api("/version")}.send(t, m)
		err = errors.Join(err, problem)
	}
	return err
}

// readsLogs stands in for a kubelet. That verifies its clients with the API server's code and CA, and then asks the
// API server for this right.
func readsLogs(t *testing.T, m master) error {
	answer, err := request{
		client: "apiserver-kubelet-client", ca: m.Read(t, pki+"ca.crt"), url: m.api("/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"),
		body: `{"spec": {"resourceAttributes": {"verb": "get", "resource": "nodes", "subresource": "proxy"}}}`,
	}.send(t, m)
	if err == nil && !strings.Contains(answer, `"allowed":true`) {
		return errors.New(answer)
	}
	return err
}

// actsAsFrontProxy passes on a user's request. Aggregated API servers verify that as the API server does.
func actsAsFrontProxy(t *testing.T, m master) error {
	_, err := request{client: "front-proxy-client", ca: m.Read(t, pki+"ca.crt"), url: m.api("/api"), remoteUser: "someone"}.send(t, m)
	return err
}

var publishedCA = regexp.MustCompile(`certificate-authority-data: ([A-Za-z0-9+/=]+)`)

// nodeJoins does what the discovery of 'kubeadm join' does: it verifies the API server with the CA in cluster-info.
func nodeJoins(t *testing.T, m master) error {
	info, err := request{ca: m.Read(t, pki+"ca.crt"), url: m.api("/api/v1/namespaces/kube-public/configmaps/cluster-info")}.send(t, m)
	if err != nil {
		return err
	}
	ca, err := base64.StdEncoding.DecodeString(publishedCA.FindStringSubmatch(info)[1])
	require.NoError(t, err)
	name := regexp.MustCompile(`server: https://([^:]+):`).FindStringSubmatch(info)[1]
	_, err = request{ca: ca, serverName: name, url: m.api("/version")}.send(t, m)
	return err
}

func (m master) api(path string) string {
	return "https://" + net.JoinHostPort(m.Address, "6443") + path
}

// request is one HTTPS request with a new connection.
type request struct {
	url        string
	client     string // the name of its certificate, if it has one
	ca         []byte
	serverName string
	remoteUser string
	body       string // It is a POST if there is one.
}

func (r request) send(t *testing.T, m master) (string, error) {
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: r.serverName, MinVersion: tls.VersionTLS12}
	config.RootCAs.AppendCertsFromPEM(r.ca)
	if r.client != "" {
		pair, err := tls.LoadX509KeyPair(m.CertFile(r.client), m.KeyFile(r.client))
		if err != nil {
			return "", err
		}
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	method := http.MethodGet
	if r.body != "" {
		method = http.MethodPost
	}
	call, err := http.NewRequestWithContext(t.Context(), method, r.url, strings.NewReader(r.body))
	require.NoError(t, err)
	call.Header.Set("Content-Type", "application/json")
	if r.remoteUser != "" {
		call.Header.Set("X-Remote-User", r.remoteUser)
	}
	response, err := m.Client(config).Do(call)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	var answer bytes.Buffer
	if _, err := answer.ReadFrom(response.Body); err != nil {
		return "", err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		return "", fmt.Errorf("%s: %s", response.Status, &answer)
	}
	return answer.String(), nil
}

// awaitServed waits until the API server has loaded the certificate on disk, or no handshake works with it. If the
// pair cannot be loaded, the server keeps its old one; then the error says why it would not start again.
func (m master) awaitServed(t *testing.T) error {
	pair, err := tls.LoadX509KeyPair(m.CertFile("apiserver"), m.KeyFile("apiserver"))
	if err != nil {
		return err
	}
	isIntact := pair.Leaf.Equal(m.intactCertificate(t, "apiserver"))
	isLoaded := func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		conn, err := m.Dial(ctx, "tcp", net.JoinHostPort(m.Address, "6443"))
		if err != nil {
			return false
		}
		defer conn.Close()
		client := tls.Client(conn, &tls.Config{InsecureSkipVerify: true}) // #nosec G402 -- It only compares the certificate.
		if client.HandshakeContext(ctx) != nil {
			return !isIntact && ctx.Err() == nil
		}
		served := client.ConnectionState().PeerCertificates[0]
		// If TLS does not work with the type of its key, the server presents the certificate for its own clients instead.
		isFallback := strings.HasPrefix(served.Subject.CommonName, "apiserver-loopback-client@")
		return served.Equal(pair.Leaf) || isFallback && !isIntact
	}
	// The server notices nearly every change of its files at once. For the others it would take a minute.
	if !within(10*time.Second, isLoaded) {
		t.Log("the API server has not loaded its certificate, and is restarted")
		m.Restart(t, "kube-apiserver")
		require.True(t, within(longestStart, isLoaded), "the API server does not serve its certificate: %s", m.Log("kube-apiserver"))
	}
	return nil
}

// longestStart is how long a server may take to start on a busy machine.
const longestStart = 2 * time.Minute

// within reports whether a condition becomes true in time.
func within(limit time.Duration, condition func() bool) bool {
	deadline := time.Now().Add(limit)
	for !condition() {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(200 * time.Millisecond)
	}
	return true
}
