package engine_test

import (
	"context"
	"fmt"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestPostponedPlay ends a play on one host without an error. Steps in finally and later plays
// run there as usual.
func TestPostponedPlay(t *testing.T) {
	const plays = `plays:
- name: p
  hosts: all
  steps:
  - {id: window, action: later, when: host.name == "m2"}
  - {id: a, action: put, with: {key: a}}
  finally: [{id: bye, action: set, with: {key: bye}}]
- {name: q, hosts: m2, steps: [{id: z, action: set, when: steps.a.skipped, with: {key: z}}]}
`
	w := newWorld()
	rep := w.run(t, plays)
	require.NoError(t, rep.Err)
	require.Equal(t, engine.OutcomeOK, rep.Outcome)
	require.Empty(t, rep.Left)
	require.Equal(t, "window:started window:ok a:started a:skipped bye:started bye:intent bye:changed z:started z:skipped", w.story("m2"))
	require.Equal(t, "done", w.keys["m1/a"])
	require.Equal(t, "a freeze", rep.Steps["m2"][0].Postponed)
	require.Equal(t, "not now: a freeze", rep.Steps["m2"][1].Reason)

	rep = newWorld().plan(t, plays)
	require.NoError(t, rep.Err)
	require.Equal(t, engine.StatusSkipped, rep.Steps["m2"][1].Status)
	require.Equal(t, engine.StatusPlanned, rep.Steps["m1"][1].Status)
}

// TestPostponedTooLate: no host is left half done.
func TestPostponedTooLate(t *testing.T) {
	for plays, want := range map[string]string{
		one("  - {id: a, action: look}\n  - {id: b, action: put, with: {key: b}}\n  - {id: c, action: later}\n"): `book.yaml:9:10: step "c" (later) comes after step "b", which may change the host; put it before that`,
		one("  - {id: a, action: look}\n  finally:\n  - {id: c, action: later}\n"):                               `book.yaml:9:10: step "c" (later) has no effect in finally`,
	} {
		_, err := compiler(t, plays).Compile()
		require.ErrorContains(t, err, want)
	}
	_, err := compiler(t, one("  - {id: a, action: look}\n  - {id: b, action: command, with: {key: b, harmless: true}}\n  - {id: c, action: later}\n")).Compile()
	require.NoError(t, err)
}

// TestResumedPlayIsNotPostponed has a window that closes while a run is interrupted: what it has
// begun is finished, unless it had changed nothing or was rolled back.
func TestResumedPlayIsNotPostponed(t *testing.T) {
	plays := func(closed bool) string {
		return one(fmt.Sprintf("  - {id: window, action: later, when: %v}\n  - {id: a, action: put, with: {key: a}}\n  - {id: b, action: put, with: {key: b}}\n", closed))
	}
	w := newWorld()
	ctx, cancel := context.WithCancel(t.Context())
	w.hook["m1 set b"] = func(context.Context) error { cancel(); return nil }
	require.Equal(t, engine.OutcomeInterrupted, w.runner().Run(ctx, compile(t, plays(false)), engine.Origin{}).Outcome)
	delete(w.hook, "m1 set b")
	rep := w.again(t, plays(true), &engine.Past{})
	require.NoError(t, rep.Err)
	require.Equal(t, "done", w.keys["m1/b"])
	require.Equal(t, []string{"not postponed, because the run that this one resumes has already changed something here: a freeze"}, rep.Steps["m1"][0].Warnings)

	for fails, outcome := range map[string]engine.Outcome{"m1 set b": engine.OutcomeReverted, "m1 get a": engine.OutcomeUnchanged} {
		w = newWorld()
		w.fail[fails] = 1
		require.Equal(t, outcome, w.run(t, plays(false)).Outcome)
		rep = w.again(t, plays(true), &engine.Past{})
		require.NoError(t, rep.Err)
		require.Equal(t, "a freeze", rep.Steps["m1"][0].Postponed)
		require.Empty(t, w.did())
	}
}
