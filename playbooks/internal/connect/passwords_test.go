package connect

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"certbook/engine/host"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// nobody is a prompter without a terminal.
type nobody struct{}

func (nobody) Password(_ context.Context, _ string, err error) (string, error) { return "", err }
func (nobody) Code(_ context.Context, _ string, err error) (string, error)     { return "", err }

// TestAnswers checks that the login password is only sent to prompts for it: one-time
// codes are valid only once, and wrong passwords can lock an account.
func TestAnswers(t *testing.T) {
	inventory, err := schema.ParseInventory(&schema.Source{Name: "i", Data: []byte("version: 1\nhosts: {m1: {}, m2: {}}\n")})
	require.NoError(t, err)
	secrets, err := schema.ParseSecrets(&schema.Source{Name: "s", Data: []byte("version: 1\nssh_password: the password\n")})
	require.NoError(t, err)
	inventory, err = inventory.With(secrets)
	require.NoError(t, err)
	d := &Dialer{Inventory: inventory, Memory: &Memory{}, Prompter: nobody{}}
	ask := func(q host.Question) error {
		q.User, q.Address = "ops", "10.0.0.1:22"
		answer, err := d.answer(t.Context(), q)
		if err == nil {
			require.Equal(t, "the password", answer)
		}
		return err
	}
	for _, text := range []string{"Password: ", "Password:", "password for ops: ", "ops's password: "} {
		require.NoError(t, ask(host.Question{Host: "m1", Text: text}), text)
	}
	for _, text := range []string{"One-time password (OATH) for `ops': ", "New password: ", "Verification code: ", "Password & code: "} {
		require.ErrorIs(t, ask(host.Question{Host: "m1", Text: text}), host.ErrNobodyToAsk, text)
	}
	require.ErrorIs(t, ask(host.Question{Host: "m1", Text: "Password: ", Jump: true}), host.ErrNobodyToAsk, "it is another machine")
	d.Memory.newHosts.Store("m2", true)
	require.ErrorIs(t, ask(host.Question{Host: "m2", Text: "Password: "}), errNewHost)
}

// TestWrongPasswordIsTriedOnce has six hosts that need the same password at the same time.
func TestWrongPasswordIsTriedOnce(t *testing.T) {
	for _, outcome := range []error{nil, host.ErrAuth, host.ErrSudo, errors.New("the network is away")} {
		var all passwordTrials
		var group sync.WaitGroup
		var given, refused atomic.Int32
		for i := range 6 {
			group.Go(func() {
				name := fmt.Sprint("m", i)
				if err := all.begin(t.Context(), "sudo", name); err != nil {
					refused.Add(1)
					return
				}
				given.Add(1)
				all.end(name, outcome)
			})
		}
		group.Wait()
		wrong := errors.Is(outcome, host.ErrAuth) || errors.Is(outcome, host.ErrSudo)
		require.Equal(t, wrong, given.Load() == 1, "%v: given to %d", outcome, given.Load())
		require.EqualValues(t, 6, given.Load()+refused.Load())
	}
}

func TestAChangedPasswordIsTriedOnOneHostOnly(t *testing.T) {
	d := &Dialer{Memory: &Memory{}}
	logIn := func(name string, isAccepted, isRejected bool) error {
		defer d.BeginLogin(name)(isAccepted, isRejected)
		_, err := d.tryPassword(t.Context(), name, "ops", "secret", nil)
		return err
	}
	require.NoError(t, logIn("m1", true, false))
	require.NoError(t, logIn("m2", false, false), "this host is booting")
	require.NoError(t, logIn("m3", false, true))
	require.ErrorContains(t, logIn("m1", false, true), "m3 rejected the password")
}
