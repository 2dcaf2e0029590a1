//go:build linux

package commands_test

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// runAtTerminal runs a script as a step on the controller, while certbook has a controlling terminal.
func runAtTerminal(t *testing.T, script string) (code int, output string) {
	t.Helper()
	dir := t.TempDir()
	playbook := filepath.Join(dir, "p.yaml")
	require.NoError(t, os.WriteFile(playbook, fmt.Appendf(nil, `version: 1
name: p
plays:
- name: one
  hosts: all
  steps: [{id: ask, action: run-command, on: controller, with: {argv: [sh, -c, %q], harmless: true}}]
`, script), 0o600))
	r := clitest.Prepare(t, "run", playbook, "-i", emptyHost(t), "--yes", "--run-dir", filepath.Join(dir, "runs"))
	r.Stdin = clitest.OpenTerminal(t).TTY
	r.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	r.Starts(t)
	return r.Ends(t), r.Out.String() + r.Errors.String()
}

func TestAStepThatUsesTheTerminalFails(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"reads":              "read -r pin </dev/tty",
		"turns the echo off": "stty -echo </dev/tty",
		"below timeout":      "timeout 600 cat /dev/tty; true",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, output := runAtTerminal(t, script)
			require.Equal(t, 1, code)
			require.Contains(t, output, "it has tried to use the terminal")
		})
	}
}

// sudo finds a cached password by the terminal and the session of its caller.
func TestAStepKeepsTheTerminalAndTheSession(t *testing.T) {
	t.Parallel()
	code, _ := runAtTerminal(t, `read -r _ _ _ parent _ session _ </proc/$$/stat; test $session = $parent && true </dev/tty`)
	require.Zero(t, code)
}

func TestAStepMayStopItsOwnProcess(t *testing.T) {
	t.Parallel()
	code, _ := runAtTerminal(t, "sleep 1 & kill -s STOP $!; sleep 1; kill -s CONT $!; wait")
	require.Zero(t, code)
}
