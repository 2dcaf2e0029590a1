package engine_test

import (
	"context"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestUndoOfCommands: a rollback runs what undoes a command, and names each command that it
// could not undo. Harmless ones do not matter.
func TestUndoOfCommands(t *testing.T) {
	for with, want := range map[string]struct {
		outcome engine.Outcome
		did     string
		err     string
	}{
		"":                 {engine.OutcomePartial, "m1 set a, m1 say c", "; the rollback could not undo c (command)"},
		", undo: true":     {engine.OutcomeReverted, "m1 set a, m1 say c, m1 unsay c", ""},
		", harmless: true": {engine.OutcomeReverted, "m1 set a, m1 say c", ""},
	} {
		w := newWorld()
		w.keys["m1/bad"] = "bad"
		rep := w.run(t, one("  - {id: a, action: put, with: {key: a}}\n  - {id: c, action: command, with: {key: c"+with+"}}\n  - {id: z, action: look, with: {key: bad}}\n"))
		require.Equal(t, want.did+", m1 undo a", w.did())
		require.Equal(t, want.outcome, rep.Outcome, with)
		require.EqualError(t, rep.Err, "m1: z: it is bad"+want.err)
	}

	// A command that has failed may have done something.
	w := newWorld()
	w.fail["m1 say c"] = -1
	rep := w.run(t, one("  - {id: c, action: command, with: {key: c, undo: true}, retry: {attempts: 2}}\n"))
	require.Equal(t, "m1 say c, m1 say c, m1 unsay c", w.did())
	require.Equal(t, engine.OutcomeReverted, rep.Outcome)

	// A command that ran again for a new result is undone once.
	w = newWorld()
	rep = w.run(t, one("  - {id: c, action: command, with: {key: c, undo: true}, retry: {attempts: 3, until: steps.c.count > 0}}\n"))
	require.Equal(t, "m1 say c, m1 say c, m1 say c, m1 unsay c", w.did())
	require.Equal(t, engine.OutcomeReverted, rep.Outcome)
}

// TestHarmlessCommandIsNoChange: it locks no host, leaves nothing to finish, and tells a plan
// nothing about later steps.
func TestHarmlessCommandIsNoChange(t *testing.T) {
	const steps = "  - {id: c, action: command, with: {key: c, harmless: true}}\n  - {id: b, action: look, with: {key: b}}\n"
	w := newWorld()
	w.keys["m1/b"] = "bad"
	rep := w.run(t, one(steps))
	require.Equal(t, engine.OutcomeUnchanged, rep.Outcome)
	require.Empty(t, w.lockLog)
	var past engine.Past
	for _, e := range w.events {
		past.Add(e)
	}
	require.Empty(t, past.Unfinished())

	w = newWorld()
	w.keys["m1/b"] = "done"
	rep = w.plan(t, one(steps+"  - {id: d, action: put, with: {key: b}}\n"))
	require.Equal(t, []string{"c planned", "b ok", "d ok"}, statuses(rep, "m1"))
}

// TestCleanupThatFails needs somebody, although the commands themselves are harmless.
func TestCleanupThatFails(t *testing.T) {
	for _, renews := range []bool{true, false} {
		w := newWorld()
		w.fail["m1 say uncordon"] = -1
		if !renews {
			w.fail["m1 set a"] = -1
		}
		rep := w.run(t, `plays:
- name: p
  hosts: m1
  steps:
  - {id: drain, action: command, with: {key: drain, harmless: true}}
  - {id: a, action: put, with: {key: a}}
  finally:
  - {id: uncordon, action: command, with: {key: uncordon, harmless: true}}
`)
		require.ErrorContains(t, rep.Err, "uncordon: say uncordon harmless: exit status 1")
		require.Equal(t, engine.OutcomePartial, rep.Outcome, renews)
		require.Equal(t, renews, w.keys["m1/a"] == "done", "finally reverts nothing")
		require.True(t, rep.Steps["m1"][2].Finally)
	}
}

// TestFinallyThatOnlyReads changes nothing, so its failure leaves nothing to look at.
func TestFinallyThatOnlyReads(t *testing.T) {
	w := newWorld()
	w.keys["m1/bad"] = "bad"
	rep := w.run(t, "plays: [{name: p, hosts: m1, steps: [{id: a, action: look}], finally: [{id: z, action: look, with: {key: bad}}]}]\n")
	require.EqualError(t, rep.Err, "m1: z: it is bad")
	require.Equal(t, engine.OutcomeUnchanged, rep.Outcome)
}

// TestHarmlessCommandIsRepeated: finally may have undone it when a run was stopped.
func TestHarmlessCommandIsRepeated(t *testing.T) {
	for with, want := range map[string]string{"harmless: true": "m1 say drain, m1 set b, m1 say uncordon", "undo: true": "m1 set b, m1 say uncordon"} {
		plays := "plays:\n- name: p\n  hosts: m1\n  steps:\n  - {id: drain, action: command, with: {key: drain, " + with + "}}\n  - {id: a, action: put, with: {key: a}}\n  - {id: b, action: put, with: {key: b}}\n  finally:\n  - {id: uncordon, action: command, with: {key: uncordon, harmless: true}}\n"
		w := newWorld()
		r, stop := w.runner(), make(chan struct{})
		w.hook["m1 set a"] = func(context.Context) error { close(stop); return nil }
		r.Stop = stop
		rep := r.Run(t.Context(), compile(t, plays), engine.Origin{})
		require.Equal(t, engine.OutcomeInterrupted, rep.Outcome)
		require.Equal(t, "m1 say drain, m1 set a, m1 say uncordon", w.did())
		delete(w.hook, "m1 set a")
		require.NoError(t, w.again(t, plays, &engine.Past{}).Err)
		require.Equal(t, want, w.did(), with)
	}
}
