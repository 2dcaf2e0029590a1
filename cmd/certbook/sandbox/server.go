package sandbox

import (
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// server is one port of a component.
type server struct {
	address     string
	handler     http.Handler
	certificate certificateSource // nil for a port without TLS
	clientAuth  tls.ClientAuthType
	clientCAs   *x509.CertPool
}

// certificateSource returns the certificate for one handshake.
type certificateSource func(*tls.ClientHelloInfo) (*tls.Certificate, error)

func (s server) serve() error {
	l, err := net.Listen("tcp", s.address)
	if err != nil {
		return err
	}
	if s.certificate != nil {
		l = tls.NewListener(l, &tls.Config{
			GetCertificate: s.certificate,
			ClientAuth:     s.clientAuth,
			ClientCAs:      s.clientCAs,
			// Every connection has to show its certificates again.
			SessionTicketsDisabled: true,
		})
	}
	quiet := log.New(io.Discard, "", 0) // A refused handshake is no error of the sandbox.
	return (&http.Server{Handler: s.handler, ReadHeaderTimeout: 5 * time.Second, ErrorLog: quiet}).Serve(l)
}

// healthHandler runs a check for each request. Nothing in the sandbox checks its peers in the background.
func healthHandler(check func(context.Context) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := check(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, "ok")
	}
}

// fromFiles reads a certificate and its key for each handshake, as etcd does, and in effect kube-apiserver.
func fromFiles(cert, key string) certificateSource {
	return func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(cert, key)
		return &pair, err
	}
}

// inMemory creates the self-signed certificate of a component that has run since a given time.
func inMemory(name string, since time.Time, days int) certificateSource {
	c, key, err := selfSigned(name, since.Add(-time.Hour), days)
	return func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		if err != nil {
			return nil, err
		}
		return &tls.Certificate{Certificate: [][]byte{c.Raw}, PrivateKey: key}, nil
	}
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

// readCAs returns the CAs in a file. If the file is missing or damaged, the pool is empty and trusts nobody.
func readCAs(file string) (pool *x509.CertPool, ok bool) {
	pool = x509.NewCertPool()
	data, err := os.ReadFile(file)
	return pool, err == nil && pool.AppendCertsFromPEM(data)
}

// below returns where a file of a master is on this machine. If the file is a symbolic link to an
// absolute path, that path is below the master's root, too.
func below(root, name string) string {
	file := filepath.Join(root, name)
	if target, err := os.Readlink(file); err == nil && filepath.IsAbs(target) && !strings.HasPrefix(target, root+"/") {
		return filepath.Join(root, target)
	}
	return file
}
