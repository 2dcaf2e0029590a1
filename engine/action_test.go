package engine_test

import (
	"context"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestTextsOfAnActionAreReported(t *testing.T) {
	plays := one("  - {id: c, action: talk, with: {key: c}}\n")
	for name, rep := range map[string]*engine.Report{"plan": newWorld().plan(t, plays), "run": newWorld().run(t, plays)} {
		require.Equal(t, "said c", rep.Steps["m1"][0].Printed, name)
		require.Equal(t, []string{"old c"}, rep.Steps["m1"][0].Removed, name)
	}

	w := newWorld()
	w.fail["m1 say c"] = 1
	failed := w.run(t, plays).Steps["m1"][0]
	require.Equal(t, "said c", failed.Printed)
	require.Empty(t, failed.Removed)
}

func TestThePlanOfARollbackShowsTheUndo(t *testing.T) {
	plays := one("  - {id: c, action: talk, with: {key: c, undo: true}}\n")
	w := newWorld()
	require.NoError(t, w.run(t, plays).Err)

	c := compiler(t, "plays: [{name: rollback, hosts: m1, steps: [{id: files, action: look}]}]")
	c.Run.Plan = true
	rollback, err := c.Compile()
	require.NoError(t, err)
	coversNothing := func(engine.Applied) bool { return false }
	undo := engine.Undo{Past: w.past(t, &engine.Past{}), Plan: compile(t, plays), Files: "files", Covers: coversNothing}
	var changes []engine.Change
	for _, step := range w.runner().Run(t.Context(), rollback.Undoing(undo), engine.Origin{}).Steps["m1"] {
		changes = append(changes, step.Changes...)
	}
	require.Equal(t, []engine.Change{{Subject: "c", To: "undone", Why: "unsay c"}}, changes)
}

func TestNotesAreOnlyTakenOnALockedHost(t *testing.T) {
	w := newWorld()
	plays := one("  - {id: c, action: talk, with: {key: c, notes: true}}\n")
	require.NoError(t, w.plan(t, plays).Err)
	require.Empty(t, w.did())
	require.NoError(t, w.run(t, plays).Err)
	require.Equal(t, "m1 note c, m1 say c", w.did())

	w = newWorld()
	require.NoError(t, w.run(t, one("  - {id: c, action: talk, with: {key: c, notes: true, harmless: true}}\n")).Err)
	require.Equal(t, "m1 say c", w.did())
}

func TestAFollowerKnowsItsStateFromBeforeTheRun(t *testing.T) {
	const plays = `plays:
- {name: p, hosts: m1, on_failure: rollback, steps: [
    {id: change, action: put, with: {key: state, value: new}},
    {id: service, action: service, with: {key: service, of: state}},
    {id: last, action: put, with: {key: last}}]}
`
	loggedStates := func(w *world) (states []string) {
		for _, e := range w.events {
			if e.Kind == engine.StepIntent && e.Step == "service" {
				states = append(states, e.Changes[0].Before["first"])
			}
		}
		return states
	}
	w := newWorld()
	w.keys["m1/state"] = "old"
	ctx, kill := context.WithCancel(t.Context())
	w.hook["m1 set last"] = func(context.Context) error { kill(); return nil }
	require.Error(t, w.runner().Run(ctx, compile(t, plays), engine.Origin{}).Err)
	require.Equal(t, []string{"old"}, loggedStates(w))

	w.fail["m1 set last"] = 1
	w.keys["m1/service"] = "stale"
	require.Error(t, w.again(t, plays, &engine.Past{}).Err)
	require.Equal(t, []string{"old"}, loggedStates(w), "the rollback of a resumed run takes the state from the log")
}

func TestAnActionIsToldThatItsApplyHasFailedBefore(t *testing.T) {
	const plays = "plays: [{name: p, hosts: m1, on_failure: stop, steps: [{id: c, action: create, with: {key: c}}]}]"
	w := newWorld()
	w.fail["m1 set c"] = 1
	require.Error(t, w.run(t, plays).Err)
	w.keys["m1/c"] = "half"

	require.NoError(t, w.again(t, plays, &engine.Past{}).Err)
	require.Equal(t, "done", w.keys["m1/c"])

	w.keys["m1/c"] = "half"
	require.NoError(t, w.run(t, plays).Err)
	require.Equal(t, "half", w.keys["m1/c"], "a new run does not know of the failure")
}
