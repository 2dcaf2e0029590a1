package host_test

import (
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/engine/host"
)

// TestDroppedConnectionIsRetried has the words of each version of sshd. lab/debian13 tests a real OpenSSH 10.
func TestDroppedConnectionIsRetried(t *testing.T) {
	t.Parallel()
	for _, said := range []string{"", "Exceeded MaxStartups\r\n", "Not allowed at this time\r\n"} {
		t.Run(said, func(t *testing.T) {
			t.Parallel()
			var attempts atomic.Int32
			address := netip.MustParseAddrPort(listens(t, func(c net.Conn) {
				attempts.Add(1)
				_, _ = io.WriteString(c, said) // If this fails, the client has given up.
				c.Close()
			}))
			_, err := host.Dial(t.Context(), host.SSHOptions{
				Address: address.Addr().String(), Port: int(address.Port()), NoAgent: true, ConfigFile: "none",
				KnownHosts: []string{t.TempDir() + "/known_hosts"}, ConnectTimeout: time.Second,
			})
			require.ErrorContains(t, err, "MaxStartups")
			require.ErrorContains(t, err, "PerSourcePenalties")
			require.Greater(t, attempts.Load(), int32(1))
		})
	}
}
