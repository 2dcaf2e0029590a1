//go:build full

package host_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

// withSudoers returns the options to log in to a test server that has its own sudoers.
func withSudoers(t *testing.T, user, rules string) host.SSHOptions {
	t.Helper()
	sudoers := filepath.Join(t.TempDir(), "sudoers")
	require.NoError(t, os.WriteFile(sudoers, []byte(replaceUser(rules, user)+"\n"), 0o440))
	opt := hosttest.SSHD(t, hosttest.SSHDOptions{HostKeys: []string{"ed25519"}, Binds: map[string]string{"/etc/sudoers": sudoers}}).Options()
	opt.User, opt.Sudo = user, host.SudoAuto
	return opt
}

func TestSudoRefuses(t *testing.T) {
	t.Parallel()
	user := hosttest.SudoUser(t, "secret")
	const (
		withoutPassword = `add "USER ALL=(root) NOPASSWD: ALL" to sudoers`
		withPassword    = `add "USER ALL=(root) ALL" to sudoers`
	)
	for name, c := range map[string]struct{ rules, password, reason, advice string }{
		"all but sh": {
			"USER ALL=(ALL) NOPASSWD: ALL, !/bin/sh, !/usr/local/bin/sh", "", "/sh' as root", withoutPassword,
		},
		"a list":                {"USER ALL=(ALL) NOPASSWD: /usr/bin/id", "", "sudoers allows only other commands", withoutPassword},
		"a list and a password": {"USER ALL=(ALL) /usr/bin/id", "secret", "/sh' as root", withPassword},
		"no rule":               {"root ALL=(ALL) ALL", "secret", "is not in the sudoers file", withPassword},
	} {
		t.Run(name, func(t *testing.T) {
			dial := func(rules string) (*host.Host, error) {
				opt := withSudoers(t, user, rules)
				if c.password != "" {
					opt.SudoPassword = func(context.Context, string) (string, error) { return c.password, nil }
				}
				return host.Dial(t.Context(), opt)
			}
			_, err := dial(c.rules)
			require.ErrorIs(t, err, host.ErrSudo)
			require.ErrorContains(t, err, c.reason)
			require.ErrorContains(t, err, replaceUser(c.advice, user))
			require.Less(t, len(err.Error()), 400)

			h, err := dial(c.rules + "\n" + strings.Split(c.advice, `"`)[1])
			require.NoError(t, err, "the advice works")
			require.NoError(t, h.Close())
		})
	}
}

// TestSudoRSRefuses has a stand-in with the sentence of sudo-rs, which Debian 12 does not have.
func TestSudoRSRefuses(t *testing.T) {
	t.Parallel()
	bin := t.TempDir()
	require.NoError(t, os.WriteFile(bin+"/sudo", []byte("#!/bin/sh\necho \"sudo-rs: I'm sorry root. I'm afraid I can't do that\" >&2\nexit 1\n"), 0o755))
	opt := hosttest.SSHD(t, hosttest.SSHDOptions{HostKeys: []string{"ed25519"}, Config: []string{"SetEnv PATH=" + bin + ":/usr/bin"}}).Options()
	opt.Sudo = host.SudoAlways
	_, err := host.Dial(t.Context(), opt)
	require.ErrorIs(t, err, host.ErrSudo)
	require.ErrorContains(t, err, `I'm afraid I can't do that); add "root ALL=(root) NOPASSWD: ALL" to sudoers`)
}

// TestSudoLogHasNoKeys moves a key in every way that a host has, while sudo logs all that it can.
func TestSudoLogHasNoKeys(t *testing.T) {
	t.Parallel()
	logs, dir := t.TempDir(), scratch(t)
	user := hosttest.SudoUser(t, "")
	h := dialled(t, withSudoers(t, user, "Defaults log_input, log_output, !compress_io, iolog_dir="+logs+"\nUSER ALL=(ALL) NOPASSWD: ALL"))
	require.NoError(t, h.CheckFit(t.Context()))
	hosttest.Keygen(t, dir+"/key", "ed25519", "")
	key, err := os.ReadFile(dir + "/key")
	require.NoError(t, err)

	read, err := h.ReadSecret(t.Context(), dir+"/key")
	require.NoError(t, err)
	require.Equal(t, key, read)
	require.NoError(t, h.WriteFile(t.Context(), dir+"/written", key, engine.FileOptions{}))
	require.NoError(t, h.Upload(t.Context(), dir+"/uploaded", engine.Data{Reader: strings.NewReader(string(key)), Size: int64(len(key))}, engine.FileOptions{}))
	for _, name := range []string{"written", "uploaded"} {
		got, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		require.Equal(t, key, got)
	}
	out, err := h.Query(t.Context(), engine.Command{Argv: []string{"sh", "-c", "cat; exit 7"}, Stdin: key})
	require.Error(t, err)
	require.Equal(t, 7, out.Code)
	require.Equal(t, key, out.Stdout)
	_, err = h.Exec(t.Context(), engine.Command{Argv: []string{"tr", "a-z", "A-Z"}, Stdin: []byte("ordinary text")})
	require.NoError(t, err)

	streams, err := filepath.Glob(logs + "/*/*/*/*")
	require.NoError(t, err)
	var log strings.Builder
	for _, file := range streams {
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		log.Write(data)
	}
	require.True(t, strings.Contains(log.String(), "ordinary text"), "sudo logs the input of other commands")
	require.True(t, strings.Contains(log.String(), "ORDINARY TEXT"), "sudo logs the output of other commands")
	require.False(t, strings.Contains(log.String(), strings.Split(string(key), "\n")[2]), "the key is in sudo's log")
}
