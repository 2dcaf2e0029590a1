package commands_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func TestColour(t *testing.T) {
	dir := t.TempDir()
	playbook := filepath.Join(dir, "p.yaml")
	require.NoError(t, os.WriteFile(playbook, []byte(`version: 1
name: p
plays:
- {name: one, hosts: all, steps: [{id: make, action: run-command, with: {argv: [touch, f], creates: /f}}]}
`), 0o600))
	for name, c := range map[string]struct {
		env     string
		colours bool
	}{
		"on a terminal": {"TERM=xterm", true},
		"NO_COLOR":      {"NO_COLOR=1", false},
		"empty":         {"NO_COLOR=", true}, // as no-color.org has it
		"dumb":          {"TERM=dumb", false},
	} {
		t.Run(name, func(t *testing.T) {
			console := clitest.OpenTerminal(t)
			r := clitest.Prepare(t, "plan", playbook, "--root", dir)
			r.Env = append(os.Environ(), "TERM=xterm", "NO_COLOR=", c.env)
			r.Stdout = console.TTY
			r.Starts(t)
			require.Zero(t, r.Ends(t))
			shown := make([]byte, 4096)
			n, err := console.Keyboard.Read(shown)
			require.NoError(t, err)
			require.Contains(t, string(shown[:n]), "localhost: run ")
			require.Equal(t, c.colours, strings.Contains(string(shown[:n]), "\x1b["), "%q", shown[:n])
		})
	}
}
