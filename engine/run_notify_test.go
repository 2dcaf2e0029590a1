package engine_test

import (
	"context"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestNotifyIsLogged has messages in the log before its last event, which must be run-finished.
func TestNotifyIsLogged(t *testing.T) {
	w := newWorld()
	r := w.runner()
	var told engine.Outcome
	r.Notify = func(_ context.Context, rep *engine.Report) []engine.Event {
		told = rep.Outcome
		require.ErrorContains(t, rep.Err, "m1: ")
		return []engine.Event{{Kind: engine.Notified, Message: "mail to ops@example.com", Error: "no sendmail"}}
	}
	plan := compile(t, one("  - {id: a, action: put, with: {key: a}}\n"))
	w.fail = map[string]int{"m1 dial": 1}
	rep := r.Run(t.Context(), plan, engine.Origin{})
	require.Equal(t, engine.OutcomeUnchanged, told)
	require.Equal(t, told, rep.Outcome, "a message that cannot be sent changes nothing")
	last := w.events[len(w.events)-2:]
	require.Equal(t, engine.Notified, last[0].Kind)
	require.Equal(t, plan.Run.ID, last[0].Run)
	require.Equal(t, engine.RunFinished, last[1].Kind)
}
