//go:build full

package cluster

import (
	_ "embed"
	"os"
	"os/exec"
	goruntime "runtime" // "runtime" is the node's container runtime here
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

//go:embed testdata/dockerd.sh
var dockerd string

// TestForwarding checks, in a network namespace, that everything that dockerd leaves
// behind is removed, and that existing settings are restored.
func TestForwarding(t *testing.T) {
	if _, err := exec.LookPath("iptables"); (err != nil || os.Getuid() != 0) && os.Getenv("CI") == "" {
		t.Skip("needs root and iptables")
	}
	goruntime.LockOSThread() // never unlocked: the thread ends with the test
	require.NoError(t, syscall.Unshare(syscall.CLONE_NEWNET))
	sh := func(script string) string {
		out, err := exec.Command("sh", "-c", script).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	const state = "iptables -w -S; iptables -w -t nat -S; cat /proc/sys/net/ipv4/ip_forward"
	e := engine{dir: t.TempDir()}

	sh("echo 0 >/proc/sys/net/ipv4/ip_forward; iptables -w -A FORWARD -s 192.0.2.1 -j ACCEPT")
	clean := sh(state)
	require.NoError(t, e.remember(t.Context()))
	sh(dockerd)
	left := sh(state)
	require.NotEqual(t, clean, left)
	require.NoError(t, e.remember(t.Context())) // started again after a crash
	require.NoError(t, e.restore(t.Context()))
	require.Equal(t, clean, sh(state))

	sh(dockerd) // by another user
	require.NoError(t, e.remember(t.Context()))
	require.NoError(t, e.restore(t.Context()))
	require.Equal(t, left, sh(state))
}
