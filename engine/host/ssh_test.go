//go:build full

package host_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

// dialled connects, and closes the connection at the end of the test.
func dialled(t *testing.T, opt host.SSHOptions) *host.Host {
	t.Helper()
	h, err := host.Dial(t.Context(), opt)
	require.NoError(t, err)
	t.Cleanup(func() { h.Close() })
	return h
}

func TestSSHRoot(t *testing.T) {
	t.Parallel()
	s := hosttest.SSHD(t, hosttest.SSHDOptions{})
	hosttest.Run(t, func(t *testing.T) (engine.Machine, string) {
		opt := s.Options()
		opt.Sudo = host.SudoAuto
		return dialled(t, opt), scratch(t)
	})
}

func TestSSHSudoPassword(t *testing.T) {
	t.Parallel()
	user := hosttest.SudoUser(t, "pass 'word\"$x")
	s := hosttest.SSHD(t, hosttest.SSHDOptions{})
	opt := s.Options()
	opt.User, opt.Sudo = user, host.SudoAuto

	_, err := host.Dial(t.Context(), opt)
	require.ErrorIs(t, err, host.ErrSudo)
	require.EqualError(t, err, "m1: user "+user+" needs a password for sudo; use --ask-sudo-pass, or set NOPASSWD in sudoers")

	opt.SudoPassword = func(context.Context, string) (string, error) { return "wrong", nil }
	_, err = host.Dial(t.Context(), opt)
	require.ErrorIs(t, err, host.ErrSudo)
	require.ErrorContains(t, err, "rejected the password")

	opt.SudoPassword = func(_ context.Context, name string) (string, error) {
		require.Equal(t, "m1", name)
		return "pass 'word\"$x", nil
	}
	hosttest.Run(t, func(t *testing.T) (engine.Machine, string) {
		return dialled(t, opt), scratch(t)
	})
}
