//go:build full

package cli

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// interactive starts the playbook like a user at a terminal, with -K and without --yes.
func (c *site) interactive(t *testing.T) (*running, *terminal) {
	t.Helper()
	inventory := c.inventory(t)
	console := openTerminal(t)
	r := prepare(t, "run", filepath.Join(c.dir, "p.yaml"), "-i", inventory, "-K",
		"--run-dir", filepath.Join(c.dir, "runs"), "--ssh-config", c.sshConfig)
	r.Stdin = console.tty
	r.starts(t)
	return r, console
}

func TestAskSudoPassword(t *testing.T) {
	const password = "correct horse"
	user := hosttest.SudoUser(t, password)
	s := hosttest.SSHD(t, hosttest.SSHDOptions{})

	t.Run("once for the plan and the run", func(t *testing.T) {
		c := newSite(t, s, user)
		r, console := c.interactive(t)
		r.stderr.waits(t, "sudo password: ")
		require.Eventually(t, func() bool { return !console.echoes(t) }, patience, tick)
		console.types(t, password+"\n")
		r.stderr.waits(t, "Run this plan? [yes/no] ")
		require.Contains(t, r.stderr.String(), "run  touch "+c.made)
		require.True(t, console.echoes(t))
		require.NoFileExists(t, c.made)
		console.types(t, "yes\n")
		require.Zero(t, r.ends(t))
		require.FileExists(t, c.made)
		require.Equal(t, 1, strings.Count(r.stderr.String(), "sudo password: "))
		require.NotContains(t, r.stderr.String()+r.stdout.String()+tree(t, filepath.Join(c.dir, "runs")), password)
	})

	t.Run("interrupted", func(t *testing.T) {
		c := newSite(t, s, user)
		r, console := c.interactive(t)
		r.stderr.waits(t, "sudo password: ")
		require.Eventually(t, func() bool { return !console.echoes(t) }, patience, tick)
		r.interrupts(t, syscall.SIGINT)
		require.Equal(t, 130, r.ends(t))
		require.True(t, console.echoes(t), "the terminal is as it was")
		require.NoFileExists(t, c.made)
	})
}

// TestLogInByPassword logs in to a server that accepts no keys, with a password from the
// terminal or the secrets. Without a terminal there must be no prompt.
func TestLogInByPassword(t *testing.T) {
	const password = "correct horse"
	user := hosttest.SudoUser(t, password)
	s := hosttest.SSHD(t, hosttest.SSHDOptions{Config: []string{"PasswordAuthentication yes", "PubkeyAuthentication no"}})

	t.Run("typed", func(t *testing.T) {
		c := newSite(t, s, user)
		r, console := c.interactive(t)
		r.stderr.waits(t, "password for user "+user+": ")
		require.Eventually(t, func() bool { return !console.echoes(t) }, patience, tick)
		console.types(t, password+"\n")
		r.stderr.waits(t, "sudo password: ")
		require.Eventually(t, func() bool { return !console.echoes(t) }, patience, tick)
		console.types(t, password+"\n")
		r.stderr.waits(t, "Run this plan? [yes/no] ")
		console.types(t, "yes\n")
		require.Zero(t, r.ends(t))
		require.FileExists(t, c.made)
		require.Equal(t, 1, strings.Count(r.stderr.String(), "password for user"))
	})
	t.Run("sealed", func(t *testing.T) {
		c := newSite(t, s, user)
		c.refused(t, []string{"accepts no keys from user " + user + ", only password", "add ssh_password to the secrets"})
		c.secrets = "secrets.age"
		sealFile(t, filepath.Join(c.dir, "secrets.age"), "version: 1\nsudo_password: "+password+"\nhosts: {m1: {ssh_password: "+password+"}}\n", testRecipient)
		code, stdout, stderr := c.run(t, "--age-identity", keyFile(t))
		require.Zero(t, code, stderr)
		require.FileExists(t, c.made)
		require.NotContains(t, stdout+stderr+tree(t, filepath.Join(c.dir, "runs")), password)
	})
}
