package host_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
)

func TestNoLocalCommandOutlivesItsLock(t *testing.T) {
	t.Parallel()
	opt := host.LocalOptions{Root: t.TempDir()}
	connect := func() *host.Host {
		h, err := host.Local(t.Context(), opt)
		require.NoError(t, err)
		t.Cleanup(func() { h.Close() })
		return h
	}
	requireCommandsEndWithTheirLock(t, connect(), connect())
}

// requireCommandsEndWithTheirLock takes the lock away from a connection whose command is still running.
func requireCommandsEndWithTheirLock(t *testing.T, first, second *host.Host) {
	ctx, file := t.Context(), filepath.Join(t.TempDir(), "busy")
	takeOver := func(engine.Lock) error { return nil }
	held, err := first.Lock(ctx, engine.Holder{Owner: "ann@ctl", Run: "r1", Since: time.Now()}, takeOver)
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() {
		_, err := first.Exec(ctx, engine.Command{Argv: []string{"flock", file, "sleep", "600"}})
		ended <- err
	}()
	require.Eventually(t, func() bool { _, err := os.Stat(file); return err == nil }, time.Minute, 10*time.Millisecond)

	running := func(run string) []int {
		groups, err := second.RunningCommands(ctx, run)
		require.NoError(t, err)
		return groups
	}
	require.Eventually(t, func() bool { return len(running("r1")) == 1 }, time.Minute, 10*time.Millisecond)
	require.Empty(t, running("r0"))

	require.NoError(t, second.EndLockSession(ctx, "r0"))
	require.NoError(t, held.Change(ctx), "the lock of another run stays")
	require.NoError(t, second.EndLockSession(ctx, "r1"))
	held, err = second.Lock(ctx, engine.Holder{Owner: "ann@ctl", Run: "r2", Since: time.Now()}, takeOver)
	require.NoError(t, err)
	_, err = second.Exec(ctx, engine.Command{Argv: []string{"flock", "-n", file, "true"}})
	require.NoError(t, err, "the first command has ended")
	require.Empty(t, running("r1"))
	require.ErrorContains(t, <-ended, "together with the lock")
	require.NoError(t, held.Release(ctx))
}

func TestACommandThatTimesOutShowsItsLastOutput(t *testing.T) {
	t.Parallel()
	h, err := host.Local(t.Context(), host.LocalOptions{})
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	waits := engine.Command{Argv: []string{"sh", "-c", "cat; exec sleep 600"}, Confined: true}
	waits.Stdin, waits.Mask = []byte("blocked by hunter2secret"), []string{"hunter2secret"}
	_, err = h.Exec(ctx, waits)
	require.ErrorContains(t, err, "its last output: blocked by")
	require.NotContains(t, err.Error(), "hunter2secret")
}
