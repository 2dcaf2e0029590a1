//go:build full

package ssh_test

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// interactive starts the playbook like a user at a terminal, with -K and without --yes.
func (c *site) interactive(t *testing.T) (*clitest.Process, *clitest.Terminal) {
	t.Helper()
	inventory := c.inventory(t)
	console := clitest.OpenTerminal(t)
	r := clitest.Prepare(t, "run", filepath.Join(c.dir, "p.yaml"), "-i", inventory, "-K",
		"--run-dir", filepath.Join(c.dir, "runs"), "--ssh-config", c.sshConfig)
	r.Stdin = console.TTY
	r.Starts(t)
	return r, console
}

func TestAskSudoPassword(t *testing.T) {
	const password = "correct horse"
	user := hosttest.SudoUser(t, password)
	s := hosttest.SSHD(t, hosttest.SSHDOptions{})

	t.Run("once for the plan and the run", func(t *testing.T) {
		c := newSite(t, s, user)
		r, console := c.interactive(t)
		r.Errors.Waits(t, "sudo password: ")
		require.Eventually(t, func() bool { return !console.Echoes(t) }, clitest.Patience, clitest.Tick)
		console.Types(t, password+"\n")
		r.Errors.Waits(t, "Run this plan? [yes/no] ")
		require.Contains(t, r.Errors.String(), "run  touch "+c.made)
		require.True(t, console.Echoes(t))
		require.NoFileExists(t, c.made)
		console.Types(t, "yes\n")
		require.Zero(t, r.Ends(t))
		require.FileExists(t, c.made)
		require.Equal(t, 1, strings.Count(r.Errors.String(), "sudo password: "))
		require.NotContains(t, r.Errors.String()+r.Out.String()+clitest.AllContent(t, filepath.Join(c.dir, "runs")), password)
	})

	t.Run("interrupted", func(t *testing.T) {
		c := newSite(t, s, user)
		r, console := c.interactive(t)
		r.Errors.Waits(t, "sudo password: ")
		require.Eventually(t, func() bool { return !console.Echoes(t) }, clitest.Patience, clitest.Tick)
		r.Interrupts(t, syscall.SIGINT)
		require.Equal(t, 130, r.Ends(t))
		require.True(t, console.Echoes(t), "the terminal is as it was")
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
		r.Errors.Waits(t, "password for user "+user+": ")
		require.Eventually(t, func() bool { return !console.Echoes(t) }, clitest.Patience, clitest.Tick)
		console.Types(t, password+"\n")
		r.Errors.Waits(t, "sudo password: ")
		require.Eventually(t, func() bool { return !console.Echoes(t) }, clitest.Patience, clitest.Tick)
		console.Types(t, password+"\n")
		r.Errors.Waits(t, "Run this plan? [yes/no] ")
		console.Types(t, "yes\n")
		require.Zero(t, r.Ends(t))
		require.FileExists(t, c.made)
		require.Equal(t, 1, strings.Count(r.Errors.String(), "password for user"))
	})
	t.Run("sealed", func(t *testing.T) {
		c := newSite(t, s, user)
		c.refused(t, []string{"accepts no keys from user " + user + ", only password", "add ssh_password to the secrets"})
		c.secrets = "secrets.age"
		clitest.SealFile(t, filepath.Join(c.dir, "secrets.age"), "version: 1\nsudo_password: "+password+"\nhosts: {m1: {ssh_password: "+password+"}}\n", clitest.TestRecipient)
		code, stdout, stderr := c.run(t, "--age-identity", clitest.KeyFile(t))
		require.Zero(t, code, stderr)
		require.FileExists(t, c.made)
		require.NotContains(t, stdout+stderr+clitest.AllContent(t, filepath.Join(c.dir, "runs")), password)
	})
}
