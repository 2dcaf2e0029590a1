package connect

import (
	"context"
	"testing"
	"time"

	"certbook/engine/history"
	"certbook/engine/host"

	"github.com/stretchr/testify/require"
)

func TestRunIsRunningWhileThisControllerWritesItsLog(t *testing.T) {
	d := &Dialer{Runs: history.Dir(t.TempDir())}
	run := history.NewID(time.Date(2026, 11, 24, 8, 0, 0, 0, time.UTC))
	require.False(t, d.IsRunning(run), "the run of another controller has no log here")

	log, err := d.Runs.Create(run)
	require.NoError(t, err)
	require.True(t, d.IsRunning(run))
	require.False(t, d.IsRunning("./"+run), "the name comes from a host, and must be an ID")

	require.NoError(t, log.Close())
	require.False(t, d.IsRunning(run))
}

func TestAcceptedPasswordIsOnTrialAgainAtTheNextLogin(t *testing.T) {
	d := &Dialer{Memory: &Memory{}}
	require.NoError(t, d.Memory.trials.begin(t.Context(), "password", "m1"))
	d.Memory.trials.end("m1", nil)

	end := d.BeginLogin("m2")
	require.NoError(t, d.Memory.trials.begin(t.Context(), "password", "m2"))
	d.BeginLogin("m3")(true, false) // This host has logged in with a key, which says nothing about the password.

	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, d.Memory.trials.begin(impatient, "password", "m4"), context.Canceled, "it has to wait for m2")

	end(false, true)
	require.ErrorContains(t, d.Memory.trials.begin(t.Context(), "password", "m4"), "m2 rejected the password")
}

func TestPasswordIsNotGivenToAPromptThatEchoes(t *testing.T) {
	d := &Dialer{Memory: &Memory{}, Prompter: nobody{}}
	d.Memory.newHosts.Store("m1", true) // A request for the password of this host has an error of its own.
	for echo, want := range map[bool]error{true: host.ErrNobodyToAsk, false: errNewHost} {
		_, err := d.answer(t.Context(), host.Question{Host: "m1", Text: "Password: ", Echo: echo})
		require.ErrorIs(t, err, want)
	}
}
