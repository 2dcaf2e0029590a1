package kubeadm

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"testing"
)

// Serve serves the certificates of kube-apiserver and etcd at their usual ports of an address of
// the loopback interface, as the processes of a master do, until the test ends. It returns the
// address, which the tree's files have from now on.
func (t Tree) Serve(tb testing.TB) string {
	tb.Helper()
	address := t.moveToLoopback(tb)
	for port, name := range served {
		pair, err := tls.LoadX509KeyPair(t.CertFile(name), t.KeyFile(name))
		if err != nil {
			tb.Fatalf("serve %s: %v", name, err)
		}
		l, err := tls.Listen("tcp", net.JoinHostPort(address, port), &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12})
		if err != nil {
			tb.Fatalf("serve %s: %v", name, err)
		}
		tb.Cleanup(func() { l.Close() })
		go accept(l)
	}
	return address
}

// served has the certificate of each port.
var served = map[string]string{"6443": "apiserver", "2379": "etcd-server", "2380": "etcd-peer"}

// moveToLoopback gives the tree a free address of the loopback interface, and returns it.
func (t Tree) moveToLoopback(tb testing.TB) string {
	tb.Helper()
	address := freeAddress(tb, served)
	for _, name := range served {
		t.resign(tb, []string{name}, func(c *x509.Certificate) { c.IPAddresses = append(c.IPAddresses, net.ParseIP(address)) })
	}
	for _, pattern := range []string{"*.conf", "manifests/*"} {
		found, err := filepath.Glob(t.Path("/etc/kubernetes/" + pattern))
		if err != nil {
			tb.Fatal(err)
		}
		for _, file := range found {
			text, err := os.ReadFile(file)
			if err == nil {
				err = os.WriteFile(file, bytes.ReplaceAll(text, []byte(t.Address), []byte(address)), 0o600)
			}
			if err != nil {
				tb.Fatal(err)
			}
		}
	}
	return address
}

// OnlyMaster stands in for two answers of an API server, the list of its servers and that of the leases
// of its nodes, if node-a is the only one.
const OnlyMaster = `{"items": [{"metadata": {"name": "node-a", "annotations": {"kubernetes.io/config.mirror": "1"}},` +
	` "spec": {"nodeName": "node-a", "renewTime": "2200-01-01T00:00:00Z"}, "status": {"hostIP": "127.0.0.1"}}]}`

// freeAddress returns an address at which nothing serves these ports. All of 127.0.0.0/8 are
// addresses of the loopback interface.
func freeAddress(tb testing.TB, ports map[string]string) string {
	tb.Helper()
next:
	for range 100 {
		address := net.IPv4(127, byte(1+rand.IntN(250)), byte(rand.IntN(250)), byte(1+rand.IntN(250))).String()
		for port := range ports {
			l, err := net.Listen("tcp", net.JoinHostPort(address, port))
			if err != nil {
				continue next
			}
			l.Close()
		}
		return address
	}
	tb.Fatal("no address is free; does something serve port 6443 of all addresses?")
	return ""
}

// accept answers TLS handshakes until l is closed.
func accept(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			_, _ = io.CopyN(io.Discard, c, 1) // A client that sends a request would otherwise wait for the response.
			c.Close()
		}()
	}
}
