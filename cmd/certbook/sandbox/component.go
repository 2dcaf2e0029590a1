package sandbox

import (
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"certbook/actions/kube"
)

// component serves what the manifest's flags say until SIGTERM, or until standard input is
// closed, which means that the demo has ended. Certificates that it creates at startup are
// as old as if it had run since then.
func component(root, manifest string, since time.Time, stdin io.Reader) error {
	data, err := os.ReadFile(manifest)
	if err != nil {
		return err
	}
	m, err := kube.ParseManifest(manifest, data)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	gone := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, stdin) // any end of it is the end
		close(gone)
	}()
	failed := make(chan error, 4)
	for _, s := range listeners(root, m, since) {
		go func() { failed <- s.serve() }()
	}
	select {
	case err = <-failed:
	case <-ctx.Done():
	case <-gone:
	}
	return err
}

// server is one port of a component.
type server struct {
	address   string
	cert, key string // files; "" serves a certificate made in memory
	plain     bool
	loopback  string // the name for which it serves one made in memory all the same
	since     time.Time
	clientCA  string // the file with the CAs whose clients may read /api
}

func listeners(root string, m kube.Manifest, since time.Time) []server {
	file := func(flag string) string { return filepath.Join(root, m.Args.Value(flag)) }
	address := func(flag string) string {
		_, a, _ := strings.Cut(m.Args.Value(flag), "://")
		return a
	}
	port := net.JoinHostPort("127.0.0.1", m.Args.Value("secure-port"))
	switch m.Component {
	case kube.Etcd:
		return []server{
			{address: address("listen-client-urls"), cert: file("cert-file"), key: file("key-file")},
			{address: address("listen-peer-urls"), cert: file("peer-cert-file"), key: file("peer-key-file")},
			{address: address("listen-metrics-urls"), plain: true},
		}
	case kube.APIServer:
		at, _ := m.Memory()
		return []server{{address: port, cert: file("tls-cert-file"), key: file("tls-private-key-file"), loopback: at.ServerName, since: since, clientCA: file("client-ca-file")}}
	}
	return []server{{address: port, since: since}}
}

// metrics are those of an etcd member in a cluster of three connected members.
const metrics = `etcd_server_has_leader 1
etcd_network_known_peers{Local="1",Remote="1"} 1
etcd_network_known_peers{Local="1",Remote="2"} 1
etcd_network_known_peers{Local="1",Remote="3"} 1
etcd_network_active_peers{Local="1",Remote="2"} 1
etcd_network_active_peers{Local="1",Remote="3"} 1
`

func (s server) serve() error {
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/health":
			fmt.Fprint(w, `{"health":"true","reason":""}`)
			return
		case "/metrics":
			fmt.Fprint(w, metrics)
			return
		case "/api":
			if !s.accepts(r) {
				http.Error(w, "Unauthorized", http.StatusUnauthorized)
				return
			}
		}
		fmt.Fprint(w, "ok")
	})
	l, err := net.Listen("tcp", s.address)
	if err != nil {
		return err
	}
	if !s.plain {
		config, err := s.tls()
		if err != nil {
			return err
		}
		if s.clientCA != "" {
			config.ClientAuth = tls.RequestClientCert
		}
		l = tls.NewListener(l, config)
	}
	return (&http.Server{Handler: handler, ReadHeaderTimeout: 5 * time.Second, ErrorLog: nil}).Serve(l)
}

// accepts reports whether a client has a valid certificate of the cluster's CA.
func (s server) accepts(r *http.Request) bool {
	roots := x509.NewCertPool()
	data, err := os.ReadFile(s.clientCA)
	if err != nil || !roots.AppendCertsFromPEM(data) || len(r.TLS.PeerCertificates) == 0 {
		return false
	}
	_, err = r.TLS.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	return err == nil
}

// tls reads the certificate on every handshake, like etcd and, in effect, kube-apiserver.
// The other components create one at startup, and so does the API server for its own
// clients.
func (s server) tls() (*tls.Config, error) {
	read := func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(s.cert, s.key)
		return &pair, err
	}
	if s.cert != "" && s.loopback == "" {
		return &tls.Config{GetCertificate: read}, nil
	}
	name, days := "localhost", 365
	if s.loopback != "" {
		name, days = s.loopback, loopbackDays
	}
	c, key, err := selfSigned(name, s.since.Add(-time.Hour), days)
	if err != nil {
		return nil, err
	}
	own := tls.Certificate{Certificate: [][]byte{c.Raw}, PrivateKey: key}
	if s.cert == "" {
		return &tls.Config{Certificates: []tls.Certificate{own}}, nil
	}
	return &tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		if hello.ServerName == s.loopback {
			return &own, nil
		}
		return read(hello)
	}}, nil
}

// selfSigned creates a self-signed certificate, as servers do at startup.
func selfSigned(name string, began time.Time, days int) (*x509.Certificate, crypto.Signer, error) {
	key, err := newKey()
	if err != nil {
		return nil, nil, err
	}
	t := template(fmt.Sprintf("%s@%d", name, began.Unix()), nil)
	t.NotBefore, t.NotAfter = began, began.AddDate(0, 0, days)
	c, err := sign(&t, authority{&t, key}, key.Public())
	return c, key, err
}
