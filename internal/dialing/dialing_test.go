package dialing

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyTheLoginPasswordCountsAsAPassword(t *testing.T) {
	for prompt, want := range map[string]bool{
		"Password: ":                     true,
		"\npassword:\n":                  true,
		"Password for ops@EXAMPLE.COM: ": true,
		"ops@m1's password: ":            true,
		"New password: ":                 false,
		"One-time password: ":            false,
		"Password: and code: ":           false,
		"Password for your token: ":      false,
		"Verification code: ":            false,
		"":                               false,
	} {
		require.Equal(t, want, AsksForPassword(prompt, false), prompt)
		require.False(t, AsksForPassword(prompt, true), "a server does not show a password: %q", prompt)
	}
}

type busyController struct{ Controller }

func TestAConnectionKnowsTheControllerThatOpensIt(t *testing.T) {
	require.Equal(t, busyController{}, ControllerOf(From(t.Context(), busyController{})))
}

func TestAnotherProgramKnowsOfNoRun(t *testing.T) {
	controller := ControllerOf(t.Context())
	require.False(t, controller.IsRunning("run-1"))
	require.NotPanics(t, func() { controller.BeginLogin("m1")(true, false) })
}
