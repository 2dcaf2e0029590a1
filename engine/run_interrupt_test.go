package engine_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestStopFinishesTheCurrentStep(t *testing.T) {
	w := newWorld()
	stop := make(chan struct{})
	w.hook["m2 set a"] = func(context.Context) error { close(stop); return nil }
	r := w.runner()
	r.Stop = stop
	rep := r.Run(context.Background(), compile(t, fmt.Sprintf(policy, "all", "rollback")), engine.Origin{})
	require.NoError(t, rep.Err)
	require.Equal(t, engine.OutcomeInterrupted, rep.Outcome)
	require.ElementsMatch(t, strings.Split("m1 set a, m2 set a, m3 set a", ", "), strings.Split(w.did(), ", "))
	require.Equal(t, "m1/b m1/c m2/b m2/c m3/b m3/c m1/z m2/z m3/z", strings.Join(rep.Left, " "))
	require.Contains(t, w.log, "m1 get bye", "finally runs")
	interrupts := 0
	for _, e := range w.events {
		switch e.Kind {
		case engine.Interrupted:
			interrupts++
		case engine.HostFinished:
			require.Equal(t, engine.OutcomeInterrupted, e.Outcome)
		}
	}
	require.Equal(t, 1, interrupts)
}

func TestStopEndsRetries(t *testing.T) {
	w := newWorld()
	stop := make(chan struct{})
	w.hook["m1 set a"] = func(context.Context) error { close(stop); return errors.New("broken") }
	r := w.runner()
	r.Stop = stop
	rep := r.Run(context.Background(), compile(t, one("  - {id: a, action: put, with: {key: a}, retry: {attempts: 5}}\n")), engine.Origin{})
	require.Equal(t, "m1 set a, m1 undo a", w.did())
	require.Empty(t, w.slept)
	require.Equal(t, engine.OutcomeInterrupted, rep.Outcome)
}

// TestStopEndsAPause: an interrupt ends the pause before an attempt that will not
// happen.
func TestStopEndsAPause(t *testing.T) {
	w := newWorld()
	w.fail["m1 set a"] = -1
	r, stop := w.runner(), make(chan struct{})
	r.Stop = stop
	r.Sleep = func(ctx context.Context, _ time.Duration) error {
		close(stop)
		<-ctx.Done()
		return ctx.Err()
	}
	rep := r.Run(context.Background(), compile(t, one("  - {id: a, action: put, with: {key: a}, retry: {attempts: 9, delay: 5m}}\n")), engine.Origin{})
	require.Equal(t, "m1 set a, m1 undo a", w.did())
	require.Equal(t, engine.OutcomeInterrupted, rep.Outcome)

	w.log = nil
	ctx, cancel := context.WithCancel(t.Context())
	r = w.runner()
	r.Sleep = func(context.Context, time.Duration) error { cancel(); return ctx.Err() }
	rep = r.Run(ctx, compile(t, one("  - {id: a, action: put, with: {key: a}, retry: {attempts: 9, delay: 5m}}\n")), engine.Origin{})
	require.Equal(t, "m1 set a", w.did(), "a second interrupt also ends the rollback")
	require.Equal(t, engine.OutcomeInterrupted, rep.Outcome)
}

func TestStopAfterTheLastStepIsNoInterrupt(t *testing.T) {
	w := newWorld()
	stop := make(chan struct{})
	w.hook["m1 set a"] = func(context.Context) error { close(stop); return nil }
	r := w.runner()
	r.Stop = stop
	rep := r.Run(context.Background(), compile(t, one("  - {id: a, action: put, with: {key: a}}\n")), engine.Origin{})
	require.Equal(t, engine.OutcomeOK, rep.Outcome)
	require.Empty(t, rep.Left)

	w = newWorld()
	ctx, cancel := context.WithCancel(t.Context())
	w.emit = func(e engine.Event) error {
		if e.Kind == engine.StepChanged {
			cancel()
		}
		return nil
	}
	rep = w.runner().Run(ctx, compile(t, one("  - {id: a, action: put, with: {key: a}}\n")), engine.Origin{})
	require.NoError(t, rep.Err, "neither is a second interrupt")
	require.Equal(t, engine.OutcomeOK, rep.Outcome)
}

func TestCancelledContext(t *testing.T) {
	w := newWorld()
	ctx, cancel := context.WithCancel(context.Background())
	w.hook["m1 set b"] = func(context.Context) error { cancel(); return ctx.Err() }
	rep := w.runner().Run(ctx, compile(t, "plays:\n- name: p\n  hosts: m1\n  steps:\n  - {id: a, action: put, with: {key: a}}\n  - {id: b, action: put, with: {key: b}, retry: {attempts: 5}}\n  finally: [{id: bye, action: look, with: {key: bye}}]\n"), engine.Origin{})
	require.Equal(t, "m1 set a, m1 set b", w.did(), "no retry and no rollback: stopped at once")
	require.NotContains(t, w.story("m1"), "bye:ok")
	require.Equal(t, engine.OutcomeInterrupted, rep.Outcome)
	require.Equal(t, engine.OutcomePartial, rep.Hosts["m1"].Outcome, "the log says where a person has to look")
	require.ErrorIs(t, rep.Hosts["m1"].Err, context.Canceled)
	require.Equal(t, []string{"m1/b"}, rep.Left)

	w = newWorld()
	rep = w.runner().Run(ctx, compile(t, one("  - {id: a, action: put, with: {key: a}}\n")), engine.Origin{})
	require.Equal(t, engine.OutcomeInterrupted, rep.Outcome)
	require.Empty(t, w.log, "cancelled before it began")
}

// TestCancelledBeforeFinally: a resumed run does what the play does at its end.
func TestCancelledBeforeFinally(t *testing.T) {
	const plays = "plays: [{name: p, hosts: m1, steps: [{id: a, action: put, with: {key: a}}], finally: [{id: bye, action: put, with: {key: bye}}]}]\n"
	w := newWorld()
	ctx, cancel := context.WithCancel(t.Context())
	w.emit = func(e engine.Event) error {
		if e.Kind == engine.StepChanged {
			cancel()
		}
		return nil
	}
	rep := w.runner().Run(ctx, compile(t, plays), engine.Origin{})
	require.EqualError(t, rep.Hosts["m1"].Err, "finally: context canceled")
	require.Equal(t, engine.OutcomeInterrupted, rep.Outcome)
	require.Equal(t, []string{"m1/bye"}, rep.Left)
	require.Equal(t, "m1 set a", w.did())
	w.emit = nil
	require.NoError(t, w.again(t, plays, &engine.Past{}).Err)
	require.Equal(t, "m1 set bye", w.did())
}

// TestCancelledInFinally: a resumed run also does what is left of finally.
func TestCancelledInFinally(t *testing.T) {
	const plays = "plays: [{name: p, hosts: m1, steps: [{id: a, action: put, with: {key: a}}], finally: [{id: b, action: put, with: {key: b}}, {id: c, action: put, with: {key: c}}]}]\n"
	w := newWorld()
	ctx, cancel := context.WithCancel(t.Context())
	w.emit = func(e engine.Event) error {
		if e.Kind == engine.StepChanged && e.Step == "b" {
			cancel()
		}
		return nil
	}
	rep := w.runner().Run(ctx, compile(t, plays), engine.Origin{})
	require.Equal(t, engine.OutcomeInterrupted, rep.Outcome)
	require.Equal(t, []string{"m1/c"}, rep.Left)
	w.emit = nil
	require.NoError(t, w.again(t, plays, &engine.Past{}).Err)
	require.Equal(t, "m1 set c", w.did())
}

const undone = "plays:\n- name: p\n  hosts: m1\n  steps:\n  - {id: a, action: put, with: {key: a}}\n  - {id: b, action: put, with: {key: b}}\n  finally: [{id: bye, action: look, with: {key: bye}}]\n"

func TestInterruptDoesNotStopRollback(t *testing.T) {
	w := newWorld()
	stop := make(chan struct{})
	w.fail["m1 set b"] = -1
	w.hook["m1 undo b"] = func(context.Context) error { close(stop); return nil }
	r := w.runner()
	r.Stop = stop
	rep := r.Run(context.Background(), compile(t, undone), engine.Origin{})
	require.Equal(t, "m1 set a, m1 set b, m1 undo b, m1 undo a", w.did())
	require.Contains(t, w.story("m1"), "bye:ok", "nor finally")
	require.Equal(t, engine.OutcomeReverted, rep.Hosts["m1"].Outcome)
	require.Equal(t, engine.OutcomeInterrupted, rep.Outcome)
}

func TestASecondInterruptStopsARollback(t *testing.T) {
	w := newWorld()
	ctx, cancel := context.WithCancel(context.Background())
	w.fail["m1 set b"] = -1
	w.hook["m1 undo b"] = func(ctx context.Context) error { cancel(); return ctx.Err() }
	rep := w.runner().Run(ctx, compile(t, undone), engine.Origin{})
	require.NotContains(t, w.story("m1"), "bye:ok")
	require.Equal(t, engine.OutcomePartial, rep.Hosts["m1"].Outcome)
	require.Equal(t, engine.OutcomePartial, rep.Outcome, "that a person is needed counts for more than the interrupt")
	require.Equal(t, "m1/b", strings.Join(rep.Left, " "))
	failed := 0
	for _, e := range w.events {
		if e.Kind == engine.RevertFailed {
			failed++
		}
	}
	require.Equal(t, 2, failed, "the log says what is left")
}

func TestLogFailureStopsTheRun(t *testing.T) {
	for _, kind := range []engine.Kind{engine.RunStarted, engine.PlayStarted, engine.HostConnected, engine.StepStarted, engine.CommandRun, engine.StepIntent, engine.RunFinished} {
		w := newWorld()
		w.emit = func(e engine.Event) error {
			if e.Kind == kind {
				return errors.New("disk full")
			}
			return nil
		}
		rep := w.run(t, one("  - {id: a, action: put, with: {key: a}}\n  - {id: b, action: put, with: {key: b}}\n"))
		require.ErrorContains(t, rep.Err, "event log: disk full", kind)
		want := engine.OutcomeUnchanged
		if kind == engine.RunFinished {
			want = engine.OutcomePartial
		}
		require.Equal(t, want, rep.Outcome, kind)
		require.Equal(t, kind, w.events[len(w.events)-1].Kind, "nothing is emitted after a failure")
		if kind != engine.RunFinished {
			require.Equal(t, "", w.did(), kind)
		}
	}
	w := newWorld()
	w.emit = func(e engine.Event) error {
		if e.Kind == engine.StepIntent && e.Step == "b" {
			return errors.New("disk full")
		}
		return nil
	}
	w.run(t, one("  - {id: f, action: put, with: {key: a}}\n  - {id: r, action: follow, with: {key: f1, of: a}}\n  - {id: b, action: put, with: {key: b}}\n"))
	require.Equal(t, "m1 set a, m1 set f1, m1 undo a, m1 set f1", w.did(), "the rollback is whole although it cannot be recorded")
}

// TestStopOfAFailedHost: the outcome "needs manual attention" overrides an interrupt,
// even one before the last attempt.
func TestStopOfAFailedHost(t *testing.T) {
	for _, attempts := range []string{"1", "5"} {
		w := newWorld()
		stop := make(chan struct{})
		w.hook["m1 set a"] = func(context.Context) error { close(stop); return errors.New("broken") }
		r := w.runner()
		r.Stop = stop
		rep := r.Run(context.Background(), compile(t, "plays:\n- {name: p, hosts: m1, on_failure: stop, steps: [{id: a, action: put, with: {key: a}, retry: {attempts: "+attempts+"}}]}\n"), engine.Origin{})
		require.Equal(t, engine.OutcomePartial, rep.Outcome)
		require.EqualError(t, rep.Err, "m1: a: broken")
	}
}
