//go:build full

package customizing_test

import (
	"os/exec"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestRunOfAnotherProgram renews the sandbox with the example of docs/reference/plugins.md.
func TestRunOfAnotherProgram(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	command := func(argv ...string) string {
		cmd := exec.Command(argv[0], argv[1:]...)
		cmd.Env = s.Env
		out, _ := cmd.CombinedOutput()
		require.Contains(t, []int{0, 3}, cmd.ProcessState.ExitCode(), "%s", out) // one master has another problem
		return string(out)
	}
	certificates := func() string { return command("sh", "-c", `cat "$0"/m?/etc/kubernetes/pki/apiserver.crt`, s.Dir) }
	before := certificates()
	id, outcome, _ := strings.Cut(command("go", "run", "../../../docs/go", s.Dir+"/inventory.yaml"), " ")
	require.Equal(t, "changed\n", outcome)
	require.NotEqual(t, before, certificates())
	require.Regexp(t, `last run +renew, .*: ok, renewed \d+ certificates`, command("certbook", "status"))
	require.Contains(t, command("certbook", "runs"), id)
	command("certbook", "rollback", id, "--yes")
	require.Equal(t, before, certificates())
}
