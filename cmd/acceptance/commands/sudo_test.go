package commands_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestNamedCommandsAreCompleted has an error that only names a command, and a user's message that names the same one.
func TestNamedCommandsAreCompleted(t *testing.T) {
	t.Setenv("SUDO_USER", "ops")
	t.Setenv("SUDO_COMMAND", "/usr/local/bin/certbook run")
	dir, runs := t.TempDir(), t.TempDir()
	_, _, stderr := clitest.Certbook(t, "rollback", "nope", "--run-dir", runs)
	require.Contains(t, stderr, "list runs with 'sudo certbook runs --run-dir "+runs+"'")

	playbook := filepath.Join(dir, "p.yaml")
	const own = "not today; list runs with 'certbook runs'"
	const text = "version: 1\nname: p\nplays: [{name: one, hosts: all, steps: [{id: ask, action: assert, with: {that: false, message: \"" + own + "\"}}]}]\n"
	require.NoError(t, os.WriteFile(playbook, []byte(text), 0o600))
	_, _, stderr = clitest.Certbook(t, "run", playbook, "--root", dir, "--run-dir", runs)
	require.Contains(t, stderr, "'sudo certbook plan "+playbook+" --root "+dir+" --run-dir "+runs+"'")
	_, _, stderr = clitest.Certbook(t, "run", playbook, "--root", dir, "--run-dir", runs, "--yes")
	require.Contains(t, stderr, own)
	_, stdout, _ := clitest.Certbook(t, "status", "--run-dir", runs)
	require.Contains(t, stdout, own)
	require.NotContains(t, stdout, "install-timer", "the last run has failed")
	healthy := filepath.Join(t.TempDir(), "healthy.yaml")
	require.NoError(t, os.WriteFile(healthy, []byte(
		"{version: 1, name: p, plays: [{name: one, hosts: all, steps: [{id: fine, action: write-file, with: {dest: /fine, text: fine}}]}]}"), 0o600))
	clitest.Certbook(t, "run", healthy, "--root", dir, "--run-dir", runs, "--yes")
	_, stdout, _ = clitest.Certbook(t, "status", "--run-dir", runs)
	require.Contains(t, stdout, "'sudo certbook install-timer --root "+dir+" --run-dir "+runs+"'")

	const shipped = "sa is no CA; 'certbook run rotate-sa-key' replaces it" // The playbook rotate-ca has this message.
	require.NoError(t, os.WriteFile(playbook, []byte(strings.Replace(text, own, shipped, 1)), 0o600))
	_, stdout, stderr = clitest.Certbook(t, "plan", playbook, "--root", dir, "--run-dir", runs)
	completed := "'sudo certbook run rotate-sa-key --root " + dir + " --run-dir " + runs + "'"
	require.Contains(t, stdout, completed)
	require.Contains(t, stderr, completed)
}

// TestAdviceAfterFailureKeepsSudo looks at each error with a next command that a failed run leads to.
func TestAdviceAfterFailureKeepsSudo(t *testing.T) {
	t.Setenv("SUDO_USER", "ops")
	t.Setenv("SUDO_COMMAND", "/usr/local/bin/certbook run")
	dir, runs := t.TempDir(), t.TempDir()
	playbook := filepath.Join(dir, "p.yaml")
	const text = `version: 1
name: p
plays:
- name: one
  hosts: all
  steps:
  - {id: make, action: copy-file, with: {src: /p.yaml, dest: /copy.yaml}}
  - {id: fail, action: run-command, with: {argv: [sh, -c, 'touch tried; echo "it says: certbook repair" >&2; false']}}
`
	require.NoError(t, os.WriteFile(playbook, []byte(text), 0o600))
	nextCommand := regexp.MustCompile(`(?m)^next: .*: (sudo )?certbook (run|resume|rollback) `)
	fail := func(args ...string) string {
		code, _, stderr := clitest.Certbook(t, append(args, "--run-dir", runs)...)
		require.NotZero(t, code)
		commands := nextCommand.FindAllStringSubmatch(stderr, -1)
		require.NotEmpty(t, commands, stderr)
		for _, command := range commands {
			require.Equal(t, "sudo ", command[1], stderr)
		}
		return stderr
	}
	require.Contains(t, fail("run", playbook, "--root", dir, "--yes"), "it says: certbook repair", "the words of another program stay as they are")
	require.NoError(t, filepath.WalkDir(runs, func(file string, _ fs.DirEntry, err error) error {
		stored, _ := os.ReadFile(file)
		require.NotContains(t, string(stored), "sudo certbook", file)
		return err
	}))
	fail("resume", "--yes")
	fail("rollback")
	require.NoError(t, os.WriteFile(playbook, []byte(text+"# changed\n"), 0o600))
	require.Contains(t, fail("resume", "--yes"), "changed since it was started")
}
