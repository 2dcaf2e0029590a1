package host

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"

	"certbook/engine"
)

// expecting returns a host whose first shell has got the requests of expect.
func expecting(t *testing.T, expect func(p engine.Probe)) (*Host, *counted) {
	t.Helper()
	h, opened := started(t, false)
	why, ok := h.startFirstShell(t.Context(), func(p engine.Probe, _ string) { expect(p) }, false)
	require.True(t, ok, why)
	return h, opened
}

func TestPrefetchedOutputIsUsedOnce(t *testing.T) {
	runs := filepath.Join(t.TempDir(), "runs")
	countRuns := engine.Command{Argv: []string{"sh", "-c", `printf x >>"$1"; cat "$1"`, "sh", runs}}
	h, opened := expecting(t, func(p engine.Probe) { _, _ = p.Query(t.Context(), countRuns) })

	for _, want := range []string{"x", "xx"} {
		out, err := h.Query(t.Context(), countRuns)
		require.NoError(t, err)
		require.Equal(t, want, string(out.Stdout))
	}
	require.EqualValues(t, 1, opened.shells.Load(), "the first shell is free after its last result")
	require.Zero(t, opened.sessions.Load())
}

func TestChangeDoesNotUsePrefetchedOutput(t *testing.T) {
	command := engine.Command{Argv: []string{"true"}}
	h, opened := expecting(t, func(p engine.Probe) { _, _ = p.Query(t.Context(), command) })

	_, err := h.Exec(t.Context(), command)
	require.NoError(t, err)
	require.EqualValues(t, 1, opened.sessions.Load())
}

func TestClockOfTheGreetingNeedsNoCommand(t *testing.T) {
	before := time.Now()
	h, opened := expecting(t, func(p engine.Probe) { _, _ = p.Query(t.Context(), engine.Command{Argv: []string{"true"}}) })

	now, err := h.Now(t.Context())
	require.NoError(t, err)
	require.WithinRange(t, now, before, time.Now())
	require.Zero(t, opened.sessions.Load())
}

func TestLongArgumentsAreSentOnce(t *testing.T) {
	first, second := strings.Repeat("a", 200), strings.Repeat("b", 200)
	shared := sharedArguments{variables: map[string]string{}}

	require.Equal(t, `"$text0" "$text1"`, shared.commandLine([]string{first, second}, nil))
	require.Equal(t, `"$text1"`, shared.commandLine([]string{second}, nil))
	require.Equal(t, 1, strings.Count(shared.assignments.String(), second))
	require.NotContains(t, shared.commandLine([]string{first[1:]}, nil), "$text")
}

func TestFailedHandshakeIsRepeatedUnlessTheServerIsDown(t *testing.T) {
	for name, c := range map[string]struct {
		failure error
		isFinal bool
	}{
		"the server is down":      {&ssh.OpenChannelError{Reason: ssh.ConnectionFailed}, true},
		"forwarding is forbidden": {&ssh.OpenChannelError{Reason: ssh.Prohibited}, false},
		"another failure":         {io.EOF, false},
	} {
		t.Run(name, func(t *testing.T) {
			h, _ := started(t, false)
			etcd := server{address: "etcd.invalid:2379"}
			h.startHandshakes(func(context.Context, string) (net.Conn, error) { return nil, c.failure }, []server{etcd})

			_, err := h.Handshake(t.Context(), etcd.address, "")
			if c.isFinal {
				require.ErrorIs(t, err, c.failure)
			} else {
				require.ErrorIs(t, err, errors.ErrUnsupported, "that is the error of the transport's own attempt")
			}
		})
	}
}

func TestFirstShellMustBeRootIfNeeded(t *testing.T) {
	h, _ := started(t, false)
	_, ok := h.startFirstShell(t.Context(), nil, true)
	require.Equal(t, os.Getuid() == 0, ok)
}
