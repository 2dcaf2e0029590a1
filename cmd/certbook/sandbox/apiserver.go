package sandbox

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"certbook/actions/kube"
)

// apiServer returns the port of kube-apiserver. It reads the CAs of etcd only at startup, and
// those of its own clients again when they change.
func apiServer(root string, m kube.Manifest, address string, since time.Time) server {
	file := func(flag string) string { return below(root, m.Args.Value(flag)) }
	etcd := newEtcdClient(file("etcd-cafile"), file("etcd-certfile"), file("etcd-keyfile"))
	toEtcd := &lastPair{cert: etcd.cert, key: etcd.key}
	_, _ = toEtcd.load() // The health check reports an error.
	needsEtcd := healthHandler(func(ctx context.Context) error {
		own, err := toEtcd.load()
		if err == nil {
			err = request(ctx, m.Args.Value("etcd-servers")+"/health", etcd.trusted, own)
		}
		if err != nil {
			return fmt.Errorf("[-]etcd failed: %w", err)
		}
		return nil
	})
	clients := newAuthenticator(file("client-ca-file"))
	handler := http.NewServeMux()
	for _, path := range []string{"/readyz", "/livez", "/healthz"} {
		handler.Handle(path, needsEtcd)
	}
	handler.Handle("/api", clients.protect(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "ok") }))
	handler.Handle(kube.NodeLeasePath("")+"{node}", clients.protect(serveNodeLease))
	handler.Handle("/", clients.protect(needsEtcd))

	loopback, _ := m.Memory()
	forItself := inMemory(loopback.ServerName, since, loopbackDays)
	forOthers := fromFiles(file("tls-cert-file"), file("tls-private-key-file"))
	certificate := func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		if hello.ServerName == loopback.ServerName {
			return forItself(hello)
		}
		return forOthers(hello)
	}
	return server{address: address, handler: handler, certificate: certificate, clientAuth: tls.RequestClientCert}
}

// serveNodeLease answers as if the kubelet that asks had just renewed its lease.
func serveNodeLease(w http.ResponseWriter, _ *http.Request) {
	fmt.Fprintf(w, `{"spec": {"renewTime": %q}}`, time.Now().UTC().Format(time.RFC3339Nano))
}

// authenticator checks the certificates of the API server's clients.
type authenticator struct {
	caFile string
	cas    atomic.Pointer[x509.CertPool] // the last usable content of caFile
}

func newAuthenticator(caFile string) *authenticator {
	a := &authenticator{caFile: caFile}
	cas, _ := readCAs(caFile) // Without CAs it accepts no client.
	a.cas.Store(cas)
	return a
}

// protect answers with status 401 unless the client has a valid certificate of a trusted CA.
func (a *authenticator) protect(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !a.accepts(r.TLS.PeerCertificates) {
			http.Error(w, "Unauthorized", http.StatusUnauthorized)
			return
		}
		next(w, r)
	}
}

func (a *authenticator) accepts(chain []*x509.Certificate) bool {
	if len(chain) == 0 {
		return false
	}
	if cas, ok := readCAs(a.caFile); ok {
		a.cas.Store(cas)
	}
	options := x509.VerifyOptions{
		Roots:         a.cas.Load(),
		Intermediates: x509.NewCertPool(),
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(options)
	return err == nil
}

// lastPair is the API server's certificate for etcd. A real server keeps its connection if the files get lost.
type lastPair struct {
	cert, key string // files
	loaded    atomic.Pointer[tls.Certificate]
}

// load returns the pair in the files, or else the last one that they had.
func (p *lastPair) load() (tls.Certificate, error) {
	pair, err := tls.LoadX509KeyPair(p.cert, p.key)
	if err == nil {
		p.loaded.Store(&pair)
	} else if last := p.loaded.Load(); last != nil {
		return *last, nil
	}
	return pair, err
}
