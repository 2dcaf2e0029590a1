package engine_test

import (
	"context"
	"testing"
	"time"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestWaiting reports what a step waits for, once as long as it is the same.
func TestWaiting(t *testing.T) {
	w := newWorld()
	until := time.Now().Add(time.Minute) // before the timeout of the step
	w.hook["m1 set a"] = func(ctx context.Context) error {
		ctx, cancel := context.WithDeadline(ctx, until)
		defer cancel()
		for _, what := range []string{"", "the API server", "the API server", "a scheduler, which is too soon"} {
			engine.Waiting(ctx, what)
		}
		w.clock = w.clock.Add(time.Minute)
		engine.Waiting(ctx, "a node")
		return nil
	}
	require.NoError(t, w.run(t, one("  - {id: a, action: put, with: {key: a}}\n")).Err)
	var list []engine.Event
	for _, e := range w.events {
		if e.Kind == engine.StepWaiting {
			list = append(list, e)
		}
	}
	require.Len(t, list, 2)
	require.Equal(t, "the API server", list[0].Message)
	require.Equal(t, "a node", list[1].Message)
	require.True(t, until.Equal(list[0].Until))
	require.Equal(t, "m1/a", list[0].Host+"/"+list[0].Step)
	engine.Waiting(t.Context(), "nobody listens") // as in a test of an action
}
