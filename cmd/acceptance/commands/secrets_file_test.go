package commands_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestSecretsPassphrase decrypts secrets with a passphrase that is typed once, for both
// the plan and the run.
func TestSecretsPassphrase(t *testing.T) {
	dir := t.TempDir()
	inventory, playbook := filepath.Join(dir, "inventory.yaml"), filepath.Join(dir, "p.yaml")
	clitest.SealFile(t, filepath.Join(dir, "s.age"), "version: 1\nvars: {token: hunter2}\n", "open sesame")
	require.NoError(t, os.WriteFile(inventory, fmt.Appendf(nil, "version: 1\nsecrets: s.age\nhosts: {m1: {connection: local, root: %s}}\n", t.TempDir()), 0o600))
	require.NoError(t, os.WriteFile(playbook, fmt.Appendf(nil, `version: 1
name: p
plays: [{name: one, hosts: all, steps: [{id: a, action: run-command, with: {argv: [tee, %s/made], stdin: "${vars.token}"}}]}]
`, dir), 0o600))
	begin := func(t *testing.T) (*clitest.Process, *clitest.Terminal) {
		console := clitest.OpenTerminal(t)
		r := clitest.Prepare(t, "run", playbook, "-i", inventory, "--run-dir", filepath.Join(dir, "runs"))
		r.Stdin = console.TTY
		r.Starts(t)
		r.Errors.Waits(t, "passphrase for "+filepath.Join(dir, "s.age")+": ")
		require.Eventually(t, func() bool { return !console.Echoes(t) }, clitest.Patience, clitest.Tick)
		return r, console
	}
	t.Run("right", func(t *testing.T) {
		r, console := begin(t)
		console.Types(t, "open sesame\n")
		r.Errors.Waits(t, "Run this plan? [yes/no] ")
		console.Types(t, "yes\n")
		require.Zero(t, r.Ends(t))
		require.Equal(t, 1, strings.Count(r.Errors.String(), "passphrase"))
		made, err := os.ReadFile(filepath.Join(dir, "made"))
		require.NoError(t, err)
		require.Equal(t, "hunter2", string(made))
		require.NotContains(t, r.Errors.String()+r.Out.String()+clitest.AllContent(t, filepath.Join(dir, "runs")), "sesame")
	})
	t.Run("wrong", func(t *testing.T) {
		r, console := begin(t)
		console.Types(t, "open barley\n")
		require.Equal(t, 2, r.Ends(t))
		require.Contains(t, r.Errors.String(), "inventory.yaml:2:10: secrets: "+filepath.Join(dir, "s.age")+": the passphrase is wrong\n")
		require.NotContains(t, r.Errors.String(), "barley")
	})
	t.Run("interrupted", func(t *testing.T) {
		r, console := begin(t)
		r.Interrupts(t, syscall.SIGINT)
		require.Equal(t, 130, r.Ends(t))
		require.True(t, console.Echoes(t), "the terminal is as it was")
	})
}

// TestSecretOfAnotherHost checks the same for a step that sends one host the secret of
// another.
func TestSecretOfAnotherHost(t *testing.T) {
	dir := t.TempDir()
	clitest.SealFile(t, filepath.Join(dir, "secrets.age"), "version: 1\nhosts: {m1: {vars: {token: hunter2hunter2}}}\n", clitest.TestRecipient)
	for name, text := range map[string]string{
		"inventory.yaml": "version: 1\nsecrets: secrets.age\nhosts: {m1: {}, m2: {address: 127.0.0.1, ssh: {port: 1, known_hosts: [mine]}}}\n",
		"give.yaml":      "version: 1\nname: p\nplays: [{name: one, hosts: m2, steps: [{id: one, action: run-command, with: {argv: [cat], stdin: '${hosts[\"m1\"].vars.token}'}}]}]\n",
		"none.yaml":      "version: 1\nname: p\nplays: [{name: one, hosts: m2, steps: [{id: one, action: run-command, with: {argv: [cat]}}]}]\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	for playbook, want := range map[string]string{"give.yaml": "the inventory sets known_hosts", "none.yaml": "connection refused"} {
		code, _, stderr := clitest.Certbook(t, "plan", filepath.Join(dir, playbook), "-i", filepath.Join(dir, "inventory.yaml"), "--age-identity", clitest.KeyFile(t))
		require.Equal(t, 1, code)
		require.Contains(t, stderr, want)
	}
}
