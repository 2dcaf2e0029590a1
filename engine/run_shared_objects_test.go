package engine_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// sharedObject is an object of the cluster that lists the hosts which have written it.
type sharedObject struct {
	mu      sync.Mutex
	writers []string
}

// appendAction adds its host to the object. That can only be undone while it is the last one there.
type appendAction struct {
	object *sharedObject
	host   string
}

func (a *appendAction) Check(context.Context, engine.Probe) (engine.Result, error) {
	a.object.mu.Lock()
	defer a.object.mu.Unlock()
	if slices.Contains(a.object.writers, a.host) {
		return engine.Result{}, nil
	}
	return engine.Result{Changes: []engine.Change{{Subject: "Secret shared"}}}, nil
}

func (a *appendAction) Apply(context.Context, engine.Host) error {
	a.object.mu.Lock()
	defer a.object.mu.Unlock()
	a.object.writers = append(a.object.writers, a.host)
	return nil
}

func (a *appendAction) CheckRestore(context.Context, engine.Probe, engine.Attempt) error {
	a.object.mu.Lock()
	defer a.object.mu.Unlock()
	if last := a.object.writers[len(a.object.writers)-1]; last != a.host {
		return fmt.Errorf("%s has written it since", last)
	}
	return nil
}

func (a *appendAction) Restore(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	if err := a.CheckRestore(ctx, h, earlier); err != nil && !earlier.Force {
		return err
	}
	a.object.mu.Lock()
	defer a.object.mu.Unlock()
	a.object.writers = slices.DeleteFunc(a.object.writers, func(host string) bool { return host == a.host })
	return nil
}

func (a *appendAction) Revert(ctx context.Context, h engine.Host) error {
	return a.Restore(ctx, h, engine.Attempt{})
}

func (o *sharedObject) compile(t *testing.T, plays string) *engine.Plan {
	t.Helper()
	c := compiler(t, plays)
	newAction := func(w engine.Workspace) engine.Action { return &appendAction{object: o, host: w.Host} }
	c.Registry["append"] = engine.Spec{New: newAction, ChangesObjects: true}
	plan, err := c.Compile()
	require.NoError(t, err)
	return plan
}

func TestFailedBatchUndoesASharedObjectInOrder(t *testing.T) {
	const playbook = `plays:
- name: p
  hosts: all
  serial: all
  steps:
  - {id: shared, action: append}
  - {id: own, action: put, with: {key: own}} # The last change of a host is not the shared one.
  - {id: fails, action: look, with: {key: bad}}
`
	for range 20 { // The hosts write in another order each time.
		var object sharedObject
		w := newWorld()
		w.keys["m2/bad"] = "bad"
		plan := object.compile(t, playbook)
		rep := w.runner().Run(t.Context(), plan, engine.Origin{})
		require.Equal(t, engine.OutcomeReverted, rep.Outcome, rep.Err)
		require.Empty(t, object.writers)
	}
}

func TestRollbackUndoesASharedObjectInOrder(t *testing.T) {
	const playbook = `plays:
- {name: look ahead, hosts: all, serial: all, on_failure: stop, steps: [{id: early, action: look}]}
- {name: rollback, hosts: all, serial: 1, steps: [{id: files, action: look}, {id: mark, action: put, with: {key: mark}}]}
`
	for _, serial := range []string{"1", "all"} {
		var object sharedObject
		w := newWorld()
		plan := object.compile(t, "plays: [{name: p, hosts: all, serial: "+serial+", steps: [{id: a, action: append}]}]")
		require.NoError(t, w.runner().Run(t.Context(), plan, engine.Origin{}).Err)
		past := w.past(t, &engine.Past{})
		written := slices.Clone(object.writers)
		rollBack := func(force bool) error {
			undo := engine.Undo{Past: past, Plan: plan, Files: "files", Covers: func(engine.Applied) bool { return false }, Force: force}
			return w.runner().Run(t.Context(), compile(t, playbook).Undoing(undo), engine.Origin{}).Err
		}

		object.writers = append(object.writers, "somebody")
		require.ErrorContains(t, rollBack(false), "somebody has written it since")
		require.Empty(t, w.did(), "a conflict is found before any host is changed")
		require.NoError(t, rollBack(true))
		require.Equal(t, []string{"somebody"}, object.writers)

		object.writers = written
		require.NoError(t, rollBack(false))
		require.Empty(t, object.writers)
	}
}
