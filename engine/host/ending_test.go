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

// TestCommandIgnoresSIGTERM cancels commands that ignore SIGTERM.
func TestCommandIgnoresSIGTERM(t *testing.T) {
	t.Parallel()
	const deaf = "trap : TERM; while :; do sleep 1; done"
	t.Run("local", func(t *testing.T) {
		t.Parallel()
		h, err := host.Local(t.Context(), host.LocalOptions{})
		require.NoError(t, err)
		hosttest.Ends(t, h, t.TempDir(), deaf)
	})
	t.Run("sudo", func(t *testing.T) {
		t.Parallel()
		user := hosttest.SudoUser(t, "secret")
		opt := hosttest.SSHD(t, hosttest.SSHDOptions{}).Options()
		opt.User, opt.Sudo = user, host.SudoAuto
		opt.SudoPassword = func(context.Context, string) (string, error) { return "secret", nil }
		hosttest.Ends(t, dialled(t, opt), scratch(t), deaf)
	})
}

// TestMarkIsSecret looks for a command's marker where every user can look. Root ends
// every process with that marker in its environment.
func TestMarkIsSecret(t *testing.T) {
	local, err := host.Local(t.Context(), host.LocalOptions{})
	require.NoError(t, err)
	for name, h := range map[string]*host.Host{"local": local, "ssh": dialled(t, hosttest.SSHD(t, hosttest.SSHDOptions{}).Options())} {
		out, err := h.Exec(t.Context(), engine.Script("look", `[ -n "$CERTBOOK_COMMAND" ] || exit 1
printf %s "$CERTBOOK_COMMAND" | grep -lsF -f - /proc/[0-9]*/cmdline || :`))
		require.NoError(t, err, name)
		require.Empty(t, string(out.Stdout), name)
	}
}
