//go:build full

package renewal_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestRenewalWithoutCrictl has masters with CRI-O and no crictl, and a kubeconfig that is dated next week.
func TestRenewalWithoutCrictl(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, sandbox.ValidFor, func(root string) {
		require.NoError(t, os.Remove(root+"/usr/bin/crictl"))
		flags := `KUBELET_KUBEADM_ARGS="--container-runtime-endpoint=unix:///var/run/crio/crio.sock"`
		require.NoError(t, os.WriteFile(root+"/var/lib/kubelet/kubeadm-flags.env", []byte(flags+"\n"), 0o600))
	})
	containers := func() []string {
		list, err := filepath.Glob(s.Dir + "/m?/run/demo/containers/*.json")
		require.NoError(t, err)
		require.Len(t, list, 12)
		return list
	}
	old := containers()
	require.NotContains(t, s.Ends(0, "run", "--yes"), "not proven")
	renewed := containers()
	require.NotEqual(t, old, renewed)
	s.Ends(0, "run", "--yes")
	require.Equal(t, renewed, containers(), "a second run restarts nothing")
	require.Contains(t, s.Ends(0, "check"), "are valid and in use")

	nextWeek := time.Now().AddDate(0, 0, 7)
	require.NoError(t, os.Chtimes(s.Dir+"/m1/etc/kubernetes/scheduler.conf", nextWeek, nextWeek))
	s.Ends(3, "run", "--yes") // It reports that the clock and the file disagree.
	restarted := containers()
	require.NotEqual(t, renewed, restarted)
	s.Ends(3, "run", "--yes")
	require.Equal(t, restarted, containers(), "the file's date costs only one restart")
}
