package commands_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"certbook/actions"
	"certbook/cmd/internal/clitest"
	"certbook/playbooks"

	"github.com/stretchr/testify/require"
)

// TestLinesFit checks that what lists and describes things fits on a terminal of 80 columns. Only a
// single word may be longer.
func TestLinesFit(t *testing.T) {
	dir := t.TempDir()
	runs, playbook := filepath.Join(dir, "runs"), filepath.Join(dir, "with-a-long-name.yaml")
	require.NoError(t, os.WriteFile(playbook, []byte(`version: 1
name: with-a-long-name
plays: [{name: one, hosts: all, steps: [{id: make, action: run-command, with: {argv: [touch, made]}}]}]
`), 0o600))
	code, _, stderr := clitest.Certbook(t, "run", playbook, "--root", dir, "--yes", "--run-dir", runs)
	require.Zero(t, code, stderr)
	lock := filepath.Join(dir, "var/lib/certbook/lock")
	require.NoError(t, os.WriteFile(lock, []byte(`{"owner":"administrator@controller","run":"20260101T000000Z-00aa00","playbook":"renew","pid":7,"since":"2026-01-01T00:00:00Z","changed":true}`), 0o600))

	commands := [][]string{{"playbooks"}, {"actions"}, {"runs", "--run-dir", runs}, {"locks", "--root", dir}}
	for _, name := range playbooks.Names() {
		commands = append(commands, []string{"playbooks", name, "--vars"})
	}
	for name := range actions.Registry(actions.Context{}) {
		commands = append(commands, []string{"actions", name})
	}
	for _, args := range commands {
		code, text := clitest.CertbookOnTerminal(t, args...)
		require.Zero(t, code)
		for line := range strings.Lines(text) {
			line = strings.TrimRight(line, "\n")
			require.True(t, utf8.RuneCountInString(line) <= 80 || !strings.Contains(strings.TrimLeft(line, " "), " "), "certbook %s: %s", strings.Join(args, " "), line)
		}
	}
}
