package customizing_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// TestWaitForAllTogether checks hosts that do not answer, one at a time: they are waited for together.
func TestWaitForAllTogether(t *testing.T) {
	t.Parallel()
	const timeout = 4 * time.Second
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, unix.Close(fd)) })
	require.NoError(t, unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	require.NoError(t, unix.Listen(fd, 0))
	bound, err := unix.Getsockname(fd)
	require.NoError(t, err)
	port := bound.(*unix.SockaddrInet4).Port
	first, err := net.Dial("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port))) // nobody accepts it, so there is no room for more
	require.NoError(t, err)
	defer first.Close()

	inventory := filepath.Join(t.TempDir(), "inventory.yaml")
	require.NoError(t, os.WriteFile(inventory, fmt.Appendf(nil, `version: 1
ssh: {port: %d, connect_timeout: %s}
hosts: {m1: {address: 127.0.0.1}, m2: {address: 127.0.0.1}, m3: {address: 127.0.0.1}, m4: {address: 127.0.0.1}}
groups: {masters: {hosts: [m1, m2, m3, m4]}}
`, port, timeout), 0o600))
	least := time.Hour
	for try := 0; try < 5 && least > 2*timeout; try++ { // a busy machine can only take longer
		began := time.Now()
		code, _, stderr := clitest.Certbook(t, "check", "-i", inventory, "--ssh-config", "none", "--forks", "1")
		least = min(least, time.Since(began))
		require.Equal(t, 1, code)
		require.Contains(t, stderr, "no connection to 127.0.0.1")
	}
	require.Less(t, least, 2*timeout)
}
