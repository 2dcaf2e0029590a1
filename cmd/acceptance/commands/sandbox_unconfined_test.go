package commands_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func TestSandboxThatCannotConfineLeavesThisMachineAlone(t *testing.T) {
	t.Parallel()
	program, err := os.Executable()
	require.NoError(t, err)
	dir, runs := t.TempDir(), t.TempDir()
	box, err := sandbox.New(filepath.Join(dir, "sandbox"), program, sandbox.ValidFor)
	require.NoError(t, err)
	master, realFile := filepath.Join(box.Dir, "m1"), filepath.Join(dir, "real")
	nodetest.Put(t, master+"/.sandbox/confine", "#!/bin/sh\necho no mounts >&2\nexit 1\n", 0o755) // This stands in for the kernel.
	nodetest.Put(t, realFile, "of this machine", 0o600)

	ends := func(want int, args ...string) string {
		t.Helper()
		code, stdout, stderr := clitest.Certbook(t, append(args, "-i", box.Inventory(), "--run-dir", runs)...)
		require.FileExists(t, realFile)
		require.Equal(t, want, code, stdout+stderr)
		return strings.Join(strings.Fields(stdout+stderr), " ")
	}
	book := func(steps ...string) string {
		text := "version: 1\nname: own\nplays: [{name: p, hosts: m1, steps: [" + strings.Join(steps, ", ") + "]}]\n"
		nodetest.Put(t, dir+"/own.yaml", strings.ReplaceAll(text, "REAL", realFile), 0o600)
		return dir + "/own.yaml"
	}
	const refused = "rm would change this machine, because the sandbox cannot confine it: no mounts"

	own := book(`{id: tidy, action: run-command, with: {argv: [rm, REAL]}}`)
	require.Contains(t, ends(1, "plan", own), refused)
	require.Contains(t, ends(1, "run", own, "--yes"), refused)

	own = book(
		`{id: tidy, action: run-command, with: {argv: [rm, REAL], harmless: true}}`,
		`{id: done, action: run-command, with: {argv: [rm, REAL], creates: /etc/hostname}}`,
		`{id: look, action: run-command, with: {argv: [cat, REAL], read_only: true, log_output: true}}`,
		`{id: wait, action: wait-for, with: {argv: [test, -e, REAL], within: 10s}}`,
		`{id: stop, action: run-command, with: {argv: [systemctl, stop, haproxy], undo: [rm, REAL]}}`)
	require.Contains(t, ends(0, "plan", own), "step stop cannot be undone: "+refused)
	out := ends(0, "run", own, "--yes")
	require.Contains(t, out, "step tidy is skipped, because the sandbox cannot confine its command: no mounts")
	require.Contains(t, out, "the command of step look acts on this machine")
	require.Contains(t, out, "of this machine")
	require.Equal(t, "stop haproxy\n", nodetest.Text(t, master+"/run/demo/systemctl.log"))
	require.Contains(t, ends(5, "rollback", regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(out), "--yes"), refused)

	// The rollback within a run refuses that undo too.
	own = book(
		`{id: start, action: run-command, with: {argv: [systemctl, start, haproxy], undo: [rm, REAL]}}`,
		`{id: fail, action: run-command, with: {argv: ["false"], read_only: true}}`)
	require.Contains(t, ends(5, "run", own, "--yes"), refused)
}
