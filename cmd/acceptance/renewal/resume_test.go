//go:build full

package renewal_test

import (
	"os/exec"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"
	"certbook/engine/history"

	"github.com/stretchr/testify/require"
)

func TestKilledRenewalIsResumedAndRolledBack(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, sandbox.ValidFor, func(string) {})
	before := s.KubernetesFiles()
	renewed := func(master string) bool {
		return clitest.OpenSSLAccepts(t, s.PKI(master, "ca.crt"), s.PKI(master, "apiserver.crt"), 300)
	}

	killed := exec.Command("certbook-cut", "kill", "step-started m2/restart", "run", "--yes", "-i", s.Inventory, "--run-dir", s.Runs)
	out, _ := killed.CombinedOutput()
	require.Equal(t, -1, killed.ProcessState.ExitCode(), "%s", out)
	require.True(t, renewed("m2"))
	require.False(t, renewed("m3"))
	first := nodetest.Text(t, s.PKI("m1", "apiserver.crt"))

	code, _, stderr := clitest.Certbook(t, "resume", "--yes", "--run-dir", s.Runs)
	require.Zero(t, code, stderr)
	require.True(t, renewed("m3"))
	require.Equal(t, first, nodetest.Text(t, s.PKI("m1", "apiserver.crt")), "a finished master is not renewed again")
	require.Contains(t, s.Ends(0, "check"), "are valid and in use")

	logs := history.Dir(s.Runs).Logs()
	code, _, stderr = clitest.Certbook(t, "rollback", "--yes", "--run-dir", s.Runs, logs[len(logs)-1])
	require.Zero(t, code, stderr)
	require.Equal(t, before, s.KubernetesFiles(), "the rollback undoes both attempts")
}
