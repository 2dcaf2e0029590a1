//go:build full

package cas_test

import (
	"path/filepath"
	"testing"

	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"
	"certbook/engine/history"

	"github.com/stretchr/testify/require"
)

// TestRollbacksAfterARotation has a renewal, a finished rotation, and the next one at its first stage.
func TestRollbacksAfterARotation(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, sandbox.ValidFor, func(string) {})
	run := func(want int, args ...string) string {
		s.Ends(want, append([]string{"run", "--yes"}, args...)...)
		logs := history.Dir(s.Runs).Logs()
		return logs[len(logs)-1]
	}
	rotate := func(want int, stage string) string {
		return run(want, "rotate-ca", "--set", "cas=[front-proxy-ca]", "--set", "stage="+stage)
	}
	refused := func(log, reason string, flags ...string) {
		before := s.KubernetesFiles()
		code, _, stderr := clitest.Certbook(t, append([]string{"rollback", "--yes", "--run-dir", s.Runs, log}, flags...)...)
		require.Equal(t, 1, code, stderr)
		require.Contains(t, stderr, reason)
		require.NotContains(t, stderr, "--force")
		require.NotContains(t, stderr, "health_gate")
		require.Equal(t, before, s.KubernetesFiles())
	}
	savedKeys := func() []string {
		files, err := filepath.Glob(filepath.Join(s.Dir, "m*/var/lib/certbook/replaced/*/*/etc/kubernetes/pki/front-proxy-ca.key"))
		require.NoError(t, err)
		return files
	}

	renewal := run(0)
	first := rotate(clitest.AttentionCode, "sign")
	rotate(0, "drop")
	refused(renewal, "m2 would no longer accept /etc/kubernetes/pki/front-proxy-client.crt")
	refused(renewal, "m1 would no longer accept", "--force", "--limit", "m3")

	require.Len(t, savedKeys(), 3)
	run(0, "prune")
	require.Empty(t, savedKeys())

	second := rotate(clitest.AttentionCode, "trust")
	refused(first, "the hosts are in another rotation of front-proxy-ca", "--force")
	code, _, stderr := clitest.Certbook(t, "rollback", "--yes", "--run-dir", s.Runs, second)
	require.Zero(t, code, stderr)
}
