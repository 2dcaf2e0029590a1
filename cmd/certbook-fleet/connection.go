package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"time"

	"certbook/schema/display"

	"github.com/spf13/pflag"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/log"
)

// connection says how to reach Temporal. Its flags and variables are those of Temporal's own
// command line.
type connection struct {
	address, namespace        string
	cert, key, ca, serverName string
	insecure                  bool

	asked atomic.Bool // the server has asked for our certificate
}

func (c *connection) flags(f *pflag.FlagSet) {
	add := func(p *string, name, variable, otherwise, usage string) {
		f.StringVar(p, name, cmp.Or(os.Getenv(variable), otherwise), usage+"; $"+variable)
	}
	add(&c.address, "address", "TEMPORAL_ADDRESS", client.DefaultHostPort, "`host:port` of the Temporal server")
	add(&c.namespace, "namespace", "TEMPORAL_NAMESPACE", client.DefaultNamespace, "`name` of the Temporal namespace")
	add(&c.cert, "tls-cert-path", "TEMPORAL_TLS_CLIENT_CERT_PATH", "", "`file` with the client certificate")
	add(&c.key, "tls-key-path", "TEMPORAL_TLS_CLIENT_KEY_PATH", "", "`file` with the client key")
	add(&c.ca, "tls-ca-path", "TEMPORAL_TLS_SERVER_CA_CERT_PATH", "", "`file` with the server's CA, if the system does not know it")
	add(&c.serverName, "tls-server-name", "TEMPORAL_TLS_SERVER_NAME", "", "`name` in the server's certificate, if it is not the host")
	f.BoolVar(&c.insecure, "insecure", false, "allow a non-loopback server without mTLS; anyone who reaches it can start rollouts")
}

// needsMutual reports whether the server is acceptable only with mTLS.
func (c *connection) needsMutual() bool {
	host, _, _ := net.SplitHostPort(c.address)
	return !c.insecure && host != "localhost" && !net.ParseIP(host).IsLoopback()
}

// settings checks the flags, and returns those of TLS, or nil. It connects to nothing.
func (c *connection) settings() (*tls.Config, error) {
	host, port, err := net.SplitHostPort(c.address)
	_, portErr := net.LookupPort("tcp", port)
	hasBoth := err == nil && host != "" && port != ""
	if !hasBoth || portErr != nil {
		return nil, display.Errorf("--address %q is not a host and a port; write it like temporal.example.org:7233", c.address)
	}
	switch {
	case (c.cert == "") != (c.key == ""):
		return nil, display.Errorf("a client certificate needs its key; give both --tls-cert-path and --tls-key-path")
	case c.cert == "" && c.needsMutual():
		return nil, display.Errorf("without mTLS, whoever reaches %s can start rollouts; give --tls-cert-path and --tls-key-path, or accept that with --insecure", c.address)
	case c.cert == "" && c.ca == "" && c.serverName == "":
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: cmp.Or(c.serverName, host)}
	if c.ca != "" {
		pem, err := os.ReadFile(c.ca)
		if err != nil {
			return nil, fmt.Errorf("--tls-ca-path: %w", err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, display.Errorf("--tls-ca-path: %s has no certificate; give a file in PEM format", c.ca)
		}
	}
	if c.cert != "" {
		// A worker outlives its certificate, so each handshake reads the files.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			c.asked.Store(true)
			return c.pair()
		}
		_, err = c.pair()
	}
	return config, err
}

func (c *connection) pair() (*tls.Certificate, error) {
	pair, err := tls.LoadX509KeyPair(c.cert, c.key)
	if err != nil {
		return nil, fmt.Errorf("client certificate %s with key %s: %w", c.cert, c.key, err)
	}
	if end := pair.Leaf.NotAfter; time.Now().After(end) {
		return nil, display.Errorf("the client certificate %s has expired on %s; renew it", c.cert, end.Format(time.DateOnly))
	}
	return &pair, nil
}

// dial connects to the server. The SDK's own messages go to logs.
func (c *connection) dial(ctx context.Context, logs slog.Handler) (client.Client, error) {
	config, err := c.settings()
	if err != nil {
		return nil, wrongUsage{err}
	}
	temporal, err := client.DialContext(ctx, client.Options{
		HostPort: c.address, Namespace: c.namespace, DataConverter: payloads(), Logger: log.NewStructuredLogger(slog.New(logs)),
		ConnectionOptions: client.ConnectionOptions{TLS: config, GetSystemInfoTimeout: time.Minute},
	})
	if err != nil {
		return nil, display.Errorf("cannot connect to Temporal at %s: %v; check --address and the flags for TLS", c.address, err)
	}
	if c.cert != "" && !c.insecure && !c.asked.Load() {
		temporal.Close()
		return nil, display.Errorf("%s asks for no client certificate, so whoever reaches it can start rollouts; set requireClientAuth there, or accept that with --insecure", c.address)
	}
	return temporal, nil
}
