package engine_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"certbook/engine"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// actionFinding is a lock that a run of ann's has.
func actionFinding(living, changed bool) *engine.Lock {
	at := time.Date(2026, 1, 2, 12, 3, 11, 0, time.UTC)
	return &engine.Lock{
		Holder: engine.Holder{Owner: "ann@ctl", Run: "run-0", Playbook: "renew", PID: 7, Since: at, Changed: changed},
		Living: living, Seen: at.Add(3 * time.Minute), Now: at.Add(4 * time.Minute),
	}
}

// locked runs a playbook that changes three hosts.
func (w *world) locked(t *testing.T, locking engine.Locking) *engine.Report {
	t.Helper()
	r := w.runner()
	r.Lock = locking
	return r.Run(context.Background(), compile(t, fmt.Sprintf(policy, "1", "stop")), engine.Origin{})
}

// kind returns the events of a kind.
func (w *world) kind(k engine.Kind) []engine.Event {
	var list []engine.Event
	for _, e := range w.events {
		if e.Kind == k {
			list = append(list, e)
		}
	}
	return list
}

func TestRunLocksAllHostsFirst(t *testing.T) {
	w := newWorld()
	w.hook["m1 set a"] = func(context.Context) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		assert.Equal(t, "lock m1 lock m2 lock m3", strings.Join(w.lockLog, " "))
		assert.Equal(t, []string{"m1", "m2", "m3"}, w.prepared, "at the same time")
		by := w.locks["m1"].Holder
		assert.True(t, by.Changed, "before the change")
		assert.False(t, w.locks["m2"].Changed)
		by.Since, by.Changed = time.Time{}, false
		assert.Equal(t, engine.Holder{Owner: "bob@ctl", Run: "run-1", Playbook: "test", PID: 9}, by)
		return nil
	}
	rep := w.locked(t, engine.Locking{Owner: "bob@ctl", PID: 9})
	require.NoError(t, rep.Err)
	require.Contains(t, w.log, "m1 set a")
	require.Empty(t, w.locks, "all were given back")
	require.Equal(t, 3, w.closed)
}

func TestARunThatChangesNothingTakesNoLock(t *testing.T) {
	w := newWorld()
	w.locks["m1"] = actionFinding(true, true)
	rep := w.run(t, one("  - {id: a, action: look}\n"))
	require.NoError(t, rep.Err)
	require.Empty(t, w.lockLog)

	r := w.runner()
	c := compiler(t, one("  - {id: a, action: put, with: {key: a}}\n"))
	c.Run.Plan = true
	plan, err := c.Compile()
	require.NoError(t, err)
	require.NoError(t, r.Run(context.Background(), plan, engine.Origin{}).Err)
	require.Empty(t, w.lockLog, "a plan")
}

func TestLockedByAnotherRun(t *testing.T) {
	own := func(run string) bool { return run == "run-0" }
	unknown := &engine.Lock{Holder: engine.Holder{Changed: true}}
	undoing := actionFinding(false, true)
	undoing.Undoes = "run-00"
	for name, c := range map[string]struct {
		lock    *engine.Lock
		locking engine.Locking
		refused string // the error
		taken   string // the reason
	}{
		"living": {lock: actionFinding(true, false), locking: engine.Locking{Break: true, Related: own},
			refused: "m2: locked by ann@ctl since 12:03:11 UTC (4m ago): run run-0 of renew; wait for it, or stop it there (--break-lock does not break the lock of a running process)"},
		"left": {lock: actionFinding(false, true),
			refused: "m2: locked by ann@ctl since 12:03:11 UTC (4m ago): run run-0 of renew, which is no longer running (last seen 60s ago); run 'certbook resume run-0' or 'certbook rollback run-0' on that controller and with the run directory of that run, or take over the lock with --break-lock; the cleanup of that run has not run, so first make sure that no node is still drained"},
		"left by a run of this controller": {lock: actionFinding(false, true), locking: engine.Locking{Resumable: own},
			refused: "m2: run run-0 of renew was interrupted here, and must be finished first"},
		"left by a rollback": {lock: undoing,
			refused: "m2: locked by ann@ctl since 12:03:11 UTC (4m ago): run run-0 of renew, which is no longer running (last seen 60s ago); run 'certbook rollback run-00' on that controller and with the run directory of that run, or take over the lock with --break-lock; the cleanup of that run has not run, so first make sure that no node is still drained"},
		"left by nobody known": {lock: unknown, locking: engine.Locking{Related: func(string) bool { return true }},
			refused: "m2: locked by an unknown owner that is no longer running: /var/lib/certbook/lock does not contain a lock of Certbook; use --break-lock to take it over"},
		"nobody known, broken": {lock: unknown, locking: engine.Locking{Break: true}, taken: "abandoned by an unknown owner; taken over: --break-lock"},
		"left, broken": {lock: actionFinding(false, true), locking: engine.Locking{Break: true},
			taken: "abandoned by ann@ctl since 12:03:11 UTC (4m ago): run run-0 of renew; taken over: --break-lock"},
		"own": {lock: actionFinding(false, true), locking: engine.Locking{Related: own},
			taken: "abandoned by ann@ctl since 12:03:11 UTC (4m ago): run run-0 of renew; taken over: that run has ended, or this run resumes it or rolls it back"},
		"unchanged": {lock: actionFinding(false, false),
			taken: "abandoned by ann@ctl since 12:03:11 UTC (4m ago): run run-0 of renew; taken over: that run changed nothing on this host"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.locks["m2"] = c.lock
			rep := w.locked(t, c.locking)
			if c.refused != "" {
				require.EqualError(t, rep.Err, c.refused)
				require.Equal(t, engine.OutcomeUnchanged, rep.Outcome)
				require.Equal(t, engine.OutcomeUnchanged, rep.Hosts["m2"].Outcome)
				require.Empty(t, w.log, "nothing was done on any host")
				require.Equal(t, "lock m1 lock m2 unlock m1", strings.Join(w.lockLog, " "))
				require.Equal(t, c.lock, w.locks["m2"])
				require.Len(t, w.kind(engine.HostLocked), 1)
				require.Equal(t, "m2: "+w.kind(engine.HostLocked)[0].Error, c.refused)
				require.Empty(t, w.kind(engine.LockTakenOver))
				return
			}
			require.NoError(t, rep.Err)
			require.Empty(t, w.locks)
			taken := w.kind(engine.LockTakenOver)
			require.Len(t, taken, 1)
			require.Equal(t, "m2", taken[0].Host)
			require.Equal(t, c.taken, taken[0].Message)
		})
	}
}

func TestALockThatCannotBeTakenRefuses(t *testing.T) {
	w := newWorld()
	w.fail["m2 lock"] = -1
	rep := w.locked(t, engine.Locking{})
	require.EqualError(t, rep.Err, "m2: lock: no flock")
	require.Empty(t, w.log)
	require.Empty(t, w.locks)

	w = newWorld()
	w.locks["m2"] = actionFinding(false, true)
	w.emit = func(e engine.Event) error {
		if e.Kind == engine.LockTakenOver {
			return errors.New("disk full")
		}
		return nil
	}
	rep = w.locked(t, engine.Locking{Break: true})
	require.ErrorContains(t, rep.Err, "event log: disk full")
	require.Empty(t, w.log, "no lock is broken that is not recorded")
	require.Equal(t, "run-0", w.locks["m2"].Run)
}

// TestUnreachableHostLeavesOthersLocked: the hosts after one that cannot be reached are locked
// all the same.
func TestUnreachableHostLeavesOthersLocked(t *testing.T) {
	w := newWorld()
	w.fail["m1 dial"] = -1
	rep := w.runner().Run(t.Context(), compile(t, fmt.Sprintf(policy, "1", "continue")), engine.Origin{})
	require.EqualError(t, rep.Err, "m1: no route")
	require.Equal(t, []string{"lock m2", "lock m3"}, w.lockLog[:2])
	require.ElementsMatch(t, []string{"unlock m2", "unlock m3"}, w.lockLog[2:])
	require.True(t, rep.Hosts["m1"].Unreachable)
	require.False(t, rep.Hosts["m2"].Unreachable)
}

// TestMachineListedTwice: the second name of a machine finds the lock of its own run.
// TestLocksAreReleasedTogether: a slow host does not keep others locked.
func TestLocksAreReleasedTogether(t *testing.T) {
	w, other := newWorld(), make(chan struct{})
	w.hook["unlock m3"] = func(context.Context) error { close(other); return nil }
	w.hook["unlock m1"] = func(context.Context) error {
		select {
		case <-other:
			return nil
		case <-time.After(20 * time.Second):
			return errors.New("m3 is still locked")
		}
	}
	require.NoError(t, w.locked(t, engine.Locking{}).Err)
	require.Empty(t, w.kind(engine.LockLost))
}

func TestMachineListedTwice(t *testing.T) {
	w := newWorld()
	w.locks["m2"] = &engine.Lock{Holder: engine.Holder{Owner: "bob@ctl", Run: "run-1"}, Living: true}
	rep := w.locked(t, engine.Locking{Owner: "bob@ctl"})
	require.EqualError(t, rep.Err, "m2: the inventory lists this machine twice, under different names; this run has already locked it")
	require.Empty(t, w.log)
}

func TestLostLockStopsChangesOnItsHost(t *testing.T) {
	w := newWorld()
	w.hook["m2 set a"] = func(context.Context) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.gone["m2"] = true
		return nil
	}
	rep := w.runner().Run(context.Background(), compile(t, fmt.Sprintf(policy, "1", "rollback")), engine.Origin{})
	require.ErrorContains(t, rep.Err, "m2: b: the lock of the host was lost, nothing more is changed there: the connection is closed")
	require.NotContains(t, w.log, "m2 set b")
	require.NotContains(t, w.log, "m2 undo a", "another run may work there")
	require.Equal(t, engine.OutcomePartial, rep.Hosts["m2"].Outcome)
	require.Len(t, w.kind(engine.LockLost), 1, "it is told once, though the release fails as well")
	require.Contains(t, w.lockLog, "unlock m1")
	require.NotContains(t, w.lockLog, "unlock m2")
	require.Contains(t, w.lockLog, "unlock m3")
}

func TestLocksAreGivenBackAfterAnInterrupt(t *testing.T) {
	w := newWorld()
	ctx, cancel := context.WithCancel(context.Background())
	w.hook["m1 set a"] = func(context.Context) error { cancel(); return ctx.Err() }
	rep := w.runner().Run(ctx, compile(t, fmt.Sprintf(policy, "1", "stop")), engine.Origin{})
	require.Equal(t, engine.OutcomeInterrupted, rep.Outcome)
	require.Empty(t, w.locks)
}

// TestFinishedHostIsUnlocked locks a host on which an earlier run has left nothing
// but its lock.
func TestFinishedHostIsUnlocked(t *testing.T) {
	plays := "plays:\n- name: p\n  hosts: masters\n  serial: 1\n  steps:\n  - {id: a, action: put, with: {key: a}}\n"
	for _, c := range []struct {
		name string
		own  bool
	}{{"own", true}, {"another's", false}} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld()
			w.locks["m1"] = actionFinding(false, true)
			r := w.runner()
			r.Lock.Related = func(string) bool { return c.own }
			rep := r.Run(context.Background(), compile(t, plays).Remaining(engine.Past{Done: map[string][]string{"p": {"m1"}}}), engine.Origin{})
			if !c.own {
				require.ErrorContains(t, rep.Err, "m1: locked by ann@ctl")
				require.Equal(t, engine.OutcomeUnchanged, rep.Outcome)
				require.Empty(t, w.log)
				return
			}
			require.NoError(t, rep.Err)
			require.Equal(t, []string{"m2", "m3"}, rep.Order)
			require.Empty(t, w.locks)
			require.Equal(t, "m2 set a, m3 set a", w.did())
			require.Equal(t, 3, w.closed)
		})
	}
}

// TestQueriesTakeNoLock: a read-only run does not lock hosts.
func TestQueriesTakeNoLock(t *testing.T) {
	w := newWorld()
	require.NoError(t, w.run(t, one("  - {id: a, action: command, with: {key: a, asks: true}}\n  - {id: b, action: look}\n")).Err)
	require.Empty(t, w.lockLog)
	require.NoError(t, w.run(t, one("  - {id: a, action: command, with: {key: a, asks: true}}\n  - {id: b, action: command, with: {key: b}}\n")).Err)
	require.NotEmpty(t, w.lockLog)
}

// TestLockString has the date once the time alone could mean another day.
func TestLockString(t *testing.T) {
	since := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	lock := engine.Lock{Holder: engine.Holder{Owner: "ann@m1", Run: "run-1", Since: since}, Now: since.Add(24*time.Hour - 1)}
	require.Regexp(t, "^ann@m1 since 03:04:05 UTC .*: run run-1$", lock.String())
	lock.Now = since.Add(24 * time.Hour)
	require.Contains(t, lock.String(), "since 2026-01-02 03:04:05 UTC")
	require.Equal(t, "an unknown owner", engine.Lock{}.String())
}
