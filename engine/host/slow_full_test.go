//go:build full

package host_test

import (
	"io"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

func TestNotAnSSHServer(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		talk func(net.Conn)
		want string
	}{
		"silent":            {silent, "accepts connections, but the SSH handshake takes longer than 300ms"},
		"a line for ever":   {endless("x"), ""},
		"lines for ever":    {endless("hello\r\n"), ""},
		"version, no more":  {func(c net.Conn) { _, _ = io.WriteString(c, "SSH-2.0-x\r\n") }, "accepts connections, but the SSH handshake takes longer than 300ms"},
		"version, nonsense": {func(c net.Conn) { _, _ = io.WriteString(c, "SSH-2.0-x\r\n\xff\xff\xff\xff") }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			address, port, err := net.SplitHostPort(listens(t, c.talk))
			require.NoError(t, err)
			n, err := net.LookupPort("tcp", port)
			require.NoError(t, err)
			key := filepath.Join(t.TempDir(), "key")
			hosttest.Keygen(t, key, "ed25519", "")
			within(t, func() {
				_, err = host.Dial(t.Context(), host.SSHOptions{Name: "m1", Address: address, Port: n, User: "ops", ConfigFile: "none", NoAgent: true,
					Identity: []string{key}, AcceptNew: true, KnownHosts: []string{key + ".known"}, ConnectTimeout: 300 * time.Millisecond})
			})
			require.ErrorContains(t, err, "m1: ")
			require.ErrorContains(t, err, c.want)
			require.Less(t, len(err.Error()), 500)
		})
	}
}
