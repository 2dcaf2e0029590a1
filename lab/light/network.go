//go:build linux

package light

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// inNetwork calls open on a thread in the host's network. The sockets that it opens stay in that network.
func (h *Host) inNetwork(open func() error) error {
	namespace, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", h.pid))
	if err != nil {
		return err
	}
	defer namespace.Close()
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // The thread is never unlocked, so it ends with this goroutine.
		err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			err = open()
		}
		done <- err
	}()
	return <-done
}

// Dial connects to IP:PORT in the host's network. It refuses names, which this machine would resolve.
func (h *Host) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	if ip, _, _ := net.SplitHostPort(address); net.ParseIP(ip) == nil {
		return nil, fmt.Errorf("%q is not an IP address with a port", address)
	}
	err = h.inNetwork(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// Client returns an HTTP client in the host's network that makes a new connection for each request.
func (h *Host) Client(config *tls.Config) *http.Client {
	transport := &http.Transport{DialContext: h.Dial, TLSClientConfig: config, DisableKeepAlives: true}
	return &http.Client{Transport: transport, Timeout: time.Minute}
}

// serveKubeletHealth answers at the kubelet's health port.
func (h *Host) serveKubeletHealth(tb testing.TB) {
	tb.Helper()
	var listener net.Listener
	require.NoError(tb, h.inNetwork(func() (err error) {
		listener, err = net.Listen("tcp", "127.0.0.1:10248")
		return err
	}))
	healthy := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") }
	server := &http.Server{Handler: http.HandlerFunc(healthy), ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }() // It ends with an error when it is closed.
	tb.Cleanup(func() { require.NoError(tb, server.Close()) })
}
