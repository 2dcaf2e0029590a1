package host

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhoUsesSudo(t *testing.T) {
	for mode, want := range map[SudoMode]struct{ root, others bool }{
		SudoNever:  {false, false},
		SudoAuto:   {false, true},
		SudoDoas:   {false, true},
		SudoAlways: {true, true},
	} {
		require.Equal(t, want.root, mode.appliesTo(true), mode)
		require.Equal(t, want.others, mode.appliesTo(false), mode)
	}
}

func TestLoginSaysHowItBecomesRoot(t *testing.T) {
	require.Equal(t, "ops", (&Host{user: "ops"}).Login())
	require.Equal(t, "ops with sudo", (&Host{user: "ops", sudo: &sudo{}}).Login())
	require.Equal(t, "ops with doas", (&Host{user: "ops", sudo: &sudo{doas: true}}).Login())
	require.Empty(t, (&Host{sudo: &sudo{}}).Login())
}

func TestUnusableSudoPasswordIsNotSent(t *testing.T) {
	programs := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(programs, "sudo"), []byte(passwordSudo), 0o700))
	for _, password := range []string{"", "two\nlines"} {
		opened := &counted{loginShell: loginShell{path: programs}}
		ask := func(context.Context, string) (string, error) { return password, nil }

		_, err := probeSudo(t.Context(), &Host{transport: opened}, SudoAuto, "sudo: a password is required", ask)
		require.ErrorIs(t, err, ErrSudo)
		require.Zero(t, opened.sessions.Load())
	}
}
