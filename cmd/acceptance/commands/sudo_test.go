package commands_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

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
