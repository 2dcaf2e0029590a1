package cli

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/node/nodetest"
)

// TestSecretsPassphrase decrypts secrets with a passphrase that is typed once, for both
// the plan and the run.
func TestSecretsPassphrase(t *testing.T) {
	dir := t.TempDir()
	inventory, playbook := filepath.Join(dir, "inventory.yaml"), filepath.Join(dir, "p.yaml")
	sealFile(t, filepath.Join(dir, "s.age"), "version: 1\nvars: {token: hunter2}\n", "open sesame")
	require.NoError(t, os.WriteFile(inventory, fmt.Appendf(nil, "version: 1\nsecrets: s.age\nhosts: {m1: {connection: local, root: %s}}\n", t.TempDir()), 0o600))
	require.NoError(t, os.WriteFile(playbook, fmt.Appendf(nil, `version: 1
name: p
plays: [{name: one, hosts: all, steps: [{id: a, action: run-command, with: {argv: [tee, %s/made], stdin: "${vars.token}"}}]}]
`, dir), 0o600))
	begin := func(t *testing.T) (*running, *terminal) {
		console := openTerminal(t)
		r := prepare(t, "run", playbook, "-i", inventory, "--run-dir", filepath.Join(dir, "runs"))
		r.Stdin = console.tty
		r.starts(t)
		r.stderr.waits(t, "passphrase for "+filepath.Join(dir, "s.age")+": ")
		require.Eventually(t, func() bool { return !console.echoes(t) }, patience, tick)
		return r, console
	}
	t.Run("right", func(t *testing.T) {
		r, console := begin(t)
		console.types(t, "open sesame\n")
		r.stderr.waits(t, "Run this plan? [yes/no] ")
		console.types(t, "yes\n")
		require.Zero(t, r.ends(t))
		require.Equal(t, 1, strings.Count(r.stderr.String(), "passphrase"))
		made, err := os.ReadFile(filepath.Join(dir, "made"))
		require.NoError(t, err)
		require.Equal(t, "hunter2", string(made))
		require.NotContains(t, r.stderr.String()+r.stdout.String()+tree(t, filepath.Join(dir, "runs")), "sesame")
	})
	t.Run("wrong", func(t *testing.T) {
		r, console := begin(t)
		console.types(t, "open barley\n")
		require.Equal(t, 2, r.ends(t))
		require.Contains(t, r.stderr.String(), "inventory.yaml:2:10: secrets: "+filepath.Join(dir, "s.age")+": the passphrase is wrong\n")
		require.NotContains(t, r.stderr.String(), "barley")
	})
	t.Run("interrupted", func(t *testing.T) {
		r, console := begin(t)
		r.interrupts(t, syscall.SIGINT)
		require.Equal(t, 130, r.ends(t))
		require.True(t, console.echoes(t), "the terminal is as it was")
	})
}

// TestSecretOfAnotherHost checks the same for a step that sends one host the secret of
// another.
func TestSecretOfAnotherHost(t *testing.T) {
	dir := t.TempDir()
	sealFile(t, filepath.Join(dir, "secrets.age"), "version: 1\nhosts: {m1: {vars: {token: hunter2hunter2}}}\n", testRecipient)
	for name, text := range map[string]string{
		"inventory.yaml": "version: 1\nsecrets: secrets.age\nhosts: {m1: {}, m2: {address: 127.0.0.1, ssh: {port: 1, known_hosts: [mine]}}}\n",
		"give.yaml":      "version: 1\nname: p\nplays: [{name: one, hosts: m2, steps: [{id: one, action: run-command, with: {argv: [cat], stdin: '${hosts[\"m1\"].vars.token}'}}]}]\n",
		"none.yaml":      "version: 1\nname: p\nplays: [{name: one, hosts: m2, steps: [{id: one, action: run-command, with: {argv: [cat]}}]}]\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	for playbook, want := range map[string]string{"give.yaml": "the inventory sets known_hosts", "none.yaml": "connection refused"} {
		code, _, stderr := certbook(t, "plan", filepath.Join(dir, playbook), "-i", filepath.Join(dir, "inventory.yaml"), "--age-identity", keyFile(t))
		require.Equal(t, 1, code)
		require.Contains(t, stderr, want)
	}
}

// TestSecretsPage follows docs/secrets.md and its reference, with the documents shown there.
func TestSecretsPage(t *testing.T) {
	page := nodetest.Text(t, "../../../docs/secrets.md") + nodetest.Text(t, "../../../docs/reference/secret-variables.md")
	dir := t.TempDir()
	for _, block := range regexp.MustCompile("(?s)```yaml\n# (\\S+)\n(.*?)```").FindAllStringSubmatch(page, -1) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, block[1]), []byte(block[2]), 0o600))
	}
	in := func(name string) string { return filepath.Join(dir, name) }
	text, err := os.ReadFile(in("secrets.yaml"))
	require.NoError(t, err)
	sealFile(t, in("secrets.age"), string(text), testRecipient)
	inventory := "version: 1\nsecrets: secrets.age\nhosts: {m1: {}}\ngroups: {masters: {hosts: [m1]}}\n"
	require.NoError(t, os.WriteFile(in("inventory.yaml"), []byte(inventory), 0o600))
	lint := []string{"lint", in("tell.yaml"), "-i", in("inventory.yaml")}
	code, _, stderr := certbook(t, lint...)
	require.Zero(t, code, stderr)
	require.Contains(t, stderr, "it must contain the variables smtp_password\n")
	code, _, stderr = certbook(t, append(lint, "--age-identity", keyFile(t))...)
	require.Zero(t, code, stderr)
	require.Empty(t, stderr)

	for _, command := range regexp.MustCompile(`(?m)^certbook (.*?)(?: +#.*)?$`).FindAllStringSubmatch(page, -1) {
		words := strings.Fields(command[1])
		cmd, rest, err := rootCommand(streams{out: io.Discard, err: io.Discard}).Find(words)
		require.NoError(t, err)
		require.NoError(t, cmd.ParseFlags(rest), command[1])
	}
	for _, flag := range regexp.MustCompile("--[a-z][a-z-]*").FindAllString(page, -1) {
		if flag != "--netrc-file" {
			require.True(t, understands([]string{"run", flag}) == nil || understands([]string{"plan", flag}) == nil, flag)
		}
	}
}
