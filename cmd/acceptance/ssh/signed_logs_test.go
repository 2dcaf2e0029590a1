//go:build full

package ssh_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestCheckpointOverSSH copies a checkpoint to a host over SSH, as a user who needs sudo.
func TestCheckpointOverSSH(t *testing.T) {
	const password = "correct horse"
	key, signers := clitest.SignKey(t, "")
	user := hosttest.SudoUser(t, password)
	remote := t.TempDir()
	s := hosttest.SSHD(t, hosttest.SSHDOptions{Binds: map[string]string{"/var/lib/certbook": remote}})
	c := newSite(t, s, user)
	file := filepath.Join(c.dir, "password")
	require.NoError(t, os.WriteFile(file, []byte(password+"\n"), 0o600))
	code, _, stderr := c.run(t, "--sign-key", key, "--copy-checkpoint", "--sudo-password-file", file)
	require.Zero(t, code, stderr)
	copies, err := filepath.Glob(filepath.Join(remote, "checkpoints", "*.json*"))
	require.NoError(t, err)
	require.Len(t, copies, 2)

	verify := []string{"audit", "verify", "--run-dir", filepath.Join(c.dir, "runs"), "--copies", "-i", c.inventory(t),
		"--ssh-config", c.sshConfig, "--allowed-signers", signers, "--sudo-password-file", file}
	code, out, _ := clitest.Certbook(t, verify...)
	require.Zero(t, code)
	require.Contains(t, out, "\ncheckpoints 2, signed by ops@site\nm1: agrees: 9 lines\n")
	require.NoError(t, os.Truncate(copies[1], 0))
	code, out, _ = clitest.Certbook(t, verify...)
	require.Equal(t, 1, code)
	require.Contains(t, out, "m1: differs: invalid signature file")
}

// TestCopyToAHostThatWasNotReached checks that the copy does not try to connect again.
func TestCopyToAHostThatWasNotReached(t *testing.T) {
	key, _ := clitest.SignKey(t, "")
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "p.yaml"), []byte("version: 1\nname: p\nplays: [{name: one, hosts: all, steps: [{id: one, action: assert, with: {that: true}}]}]\n"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "inventory.yaml"), []byte("version: 1\nhosts: {m1: {connection: local, root: "+dir+"/gone}}\n"), 0o600))
	code, _, stderr := clitest.Certbook(t, "run", filepath.Join(dir, "p.yaml"), "-i", filepath.Join(dir, "inventory.yaml"), "--yes",
		"--run-dir", filepath.Join(dir, "runs"), "--sign-key", key, "--copy-checkpoint")
	require.Equal(t, 1, code)
	require.Contains(t, stderr, "m1: cannot copy the checkpoint: the run could not connect to this host\n")
}

func TestAskPassphraseOfTheSignKey(t *testing.T) {
	t.Parallel()
	const phrase = "correct horse"
	key, signers := clitest.SignKey(t, phrase)
	dir := t.TempDir()
	playbook := filepath.Join(dir, "p.yaml")
	require.NoError(t, os.WriteFile(playbook, []byte("version: 1\nname: p\nplays: [{name: one, hosts: all, steps: [{id: one, action: run-command, with: {argv: [touch, f], creates: /f}}]}]\n"), 0o600))
	begin := func(t *testing.T) (*clitest.Process, *clitest.Terminal, string) {
		runs := filepath.Join(t.TempDir(), "runs")
		console := clitest.OpenTerminal(t)
		r := clitest.Prepare(t, "run", playbook, "--root", dir, "--run-dir", runs, "--sign-key", key)
		r.Stdin = console.TTY
		r.Starts(t)
		r.Errors.Waits(t, "passphrase for "+key+": ")
		require.Eventually(t, func() bool { return !console.Echoes(t) }, clitest.Patience, clitest.Tick)
		return r, console, runs
	}

	t.Run("once", func(t *testing.T) {
		r, console, runs := begin(t)
		console.Types(t, phrase+"\n")
		r.Errors.Waits(t, "Run this plan? [yes/no] ")
		require.True(t, console.Echoes(t))
		console.Types(t, "yes\n")
		require.Zero(t, r.Ends(t))
		require.Equal(t, 1, strings.Count(r.Errors.String(), "passphrase for "))
		require.NotContains(t, r.Errors.String()+r.Out.String()+clitest.AllContent(t, runs), phrase)
		code, _, _ := clitest.Certbook(t, "audit", "verify", "--run-dir", runs, "--allowed-signers", signers)
		require.Zero(t, code)
	})

	t.Run("wrong", func(t *testing.T) {
		r, console, runs := begin(t)
		console.Types(t, "battery\n")
		require.Equal(t, 2, r.Ends(t))
		require.Contains(t, r.Errors.String(), "certbook: --sign-key: "+key+": wrong passphrase\n")
		require.NoDirExists(t, runs)
	})

	t.Run("interrupted", func(t *testing.T) {
		r, console, runs := begin(t)
		r.Interrupts(t, syscall.SIGINT)
		require.Equal(t, 130, r.Ends(t))
		require.True(t, console.Echoes(t), "the terminal is as it was")
		require.NoDirExists(t, runs)
	})
}
