//go:build full

package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// issued is a certificate with its key, also in files.
type issued struct {
	tls.Certificate
	cert, key string
}

// issue makes a certificate that is valid for so long; without a CA, that of a CA.
func issue(t *testing.T, ca *issued, name string, validFor time.Duration) *issued {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IsCA: ca == nil, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-48 * time.Hour), NotAfter: time.Now().Add(validFor)}
	parent, signer := template, any(key)
	if ca != nil {
		parent, signer = ca.Leaf, ca.PrivateKey
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	require.NoError(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	dir := t.TempDir()
	i := &issued{cert: filepath.Join(dir, "tls.crt"), key: filepath.Join(dir, "tls.key")}
	require.NoError(t, os.WriteFile(i.cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	require.NoError(t, os.WriteFile(i.key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600))
	i.Certificate, err = tls.LoadX509KeyPair(i.cert, i.key)
	require.NoError(t, err)
	return i
}

// behindTLS returns an address that ends TLS and passes the bytes on to the server, because the
// development server has no settings for TLS.
func behindTLS(t *testing.T, server string, ca *issued, clients tls.ClientAuthType) string {
	t.Helper()
	config := &tls.Config{Certificates: []tls.Certificate{issue(t, ca, "temporal.test", 24*time.Hour).Certificate},
		ClientAuth: clients, ClientCAs: x509.NewCertPool(), NextProtos: []string{"h2"}}
	config.ClientCAs.AddCert(ca.Leaf)
	l, err := tls.Listen("tcp", "127.0.0.1:0", config)
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			front, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer front.Close()
				if front.(*tls.Conn).Handshake() != nil {
					return
				}
				back, err := net.Dial("tcp", server)
				if err != nil {
					return
				}
				defer back.Close()
				go func() { _, _ = io.Copy(front, back) }()
				_, _ = io.Copy(back, front)
			}()
		}
	}()
	return l.Addr().String()
}

// TestConnectionSettings connects to nothing.
func TestConnectionSettings(t *testing.T) {
	ca := issue(t, nil, "ca", time.Hour)
	ours, other, old := issue(t, ca, "site", time.Hour), issue(t, ca, "other", time.Hour), issue(t, ca, "old", -time.Hour)
	const far = "temporal.invalid:7233"
	for _, c := range []struct {
		*connection
		want string
	}{
		{&connection{address: "localhost:7233"}, ""},
		{&connection{address: "127.0.0.1:7233"}, ""},
		{&connection{address: "[::1]:7233"}, ""},
		{&connection{address: far, insecure: true}, ""},
		{&connection{address: far, cert: ours.cert, key: ours.key}, ""},
		{&connection{address: far}, "without mTLS"},
		{&connection{address: far, ca: ca.cert}, "without mTLS"},
		{&connection{address: "localhost.invalid:7233"}, "without mTLS"},
		{&connection{address: "192.0.2.1:7233"}, "without mTLS"},
		{&connection{address: "localhost"}, "not a host and a port"},
		{&connection{address: ":7233"}, "not a host and a port"},
		{&connection{address: "http://localhost"}, "not a host and a port"},
		{&connection{address: far, cert: ours.cert}, "give both"},
		{&connection{address: far, cert: ours.cert, key: other.key}, "does not match"},
		{&connection{address: far, cert: old.cert, key: old.key}, "has expired"},
		{&connection{address: "localhost:7233", ca: ours.key}, "has no certificate"},
		{&connection{address: "localhost:7233", ca: ca.cert + "x"}, "no such file"},
	} {
		if _, err := c.settings(); c.want == "" {
			require.NoError(t, err, c.address)
		} else {
			require.ErrorContains(t, err, c.want, c.address)
		}
	}
}

func TestRefusedHandshakes(t *testing.T) {
	t.Parallel()
	server := sharedServer(t).Address
	ca, foreign := issue(t, nil, "ca", 24*time.Hour), issue(t, nil, "foreign", 24*time.Hour)
	ours, theirs := issue(t, ca, "site", 24*time.Hour), issue(t, foreign, "site", 24*time.Hour)
	strict, open := behindTLS(t, server, ca, tls.RequireAndVerifyClientCert), behindTLS(t, server, ca, tls.NoClientCert)
	for name, c := range map[string]struct {
		change func(*connection)
		want   string
	}{
		"right":          {func(*connection) {}, ""},
		"no certificate": {func(c *connection) { c.cert, c.key = "", "" }, "cannot connect"},
		"foreign client": {func(c *connection) { c.cert, c.key = theirs.cert, theirs.key }, "cannot connect"},
		"foreign server": {func(c *connection) { c.ca = foreign.cert }, "unknown authority"},
		"other name":     {func(c *connection) { c.serverName = "other.test" }, "not other.test"},
		"open server":    {func(c *connection) { c.address = open }, "asks for no client certificate"},
		"accepted":       {func(c *connection) { c.address, c.insecure = open, true }, ""},
	} {
		conn := &connection{address: strict, namespace: "default", cert: ours.cert, key: ours.key, ca: ca.cert, serverName: "temporal.test"}
		c.change(conn)
		temporal, err := conn.dial(t.Context(), slog.DiscardHandler)
		if c.want != "" {
			require.ErrorContains(t, err, c.want, name)
			continue
		}
		require.NoError(t, err, name)
		temporal.Close()
	}
}

func TestRenewedClientCertificateIsUsed(t *testing.T) {
	ca := issue(t, nil, "ca", time.Hour)
	first, second := issue(t, ca, "first", time.Hour), issue(t, ca, "second", time.Hour)
	config, err := (&connection{address: "localhost:7233", cert: first.cert, key: first.key}).settings()
	require.NoError(t, err)
	require.NoError(t, os.Rename(second.cert, first.cert))
	require.NoError(t, os.Rename(second.key, first.key))
	shown, err := config.GetClientCertificate(nil)
	require.NoError(t, err)
	require.Equal(t, "second", shown.Leaf.Subject.CommonName)
}
