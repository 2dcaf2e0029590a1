package engine_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// rememberAction asks its host for the key a, unless another step has done that with the same evidence.
type rememberAction struct {
	Evidence string `yaml:"evidence" default:"files"`
	Want     string `yaml:"want"`
}

func (a *rememberAction) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	have, err := engine.Remember(ctx, a.Evidence, func() (string, error) {
		out, err := p.Query(ctx, engine.Command{Argv: []string{"get", "a"}})
		return string(out.Stdout), err
	})
	if have != a.Want {
		err = errors.Join(err, fmt.Errorf("a is %q", have))
	}
	return engine.Result{}, err
}

func runRemembering(t *testing.T, w *world, plays string) *engine.Report {
	t.Helper()
	c := compiler(t, plays)
	c.Registry["remember"] = engine.Spec{New: func(engine.Workspace) engine.Action { return &rememberAction{} }}
	plan, err := c.Compile()
	require.NoError(t, err)
	return w.runner().Run(t.Context(), plan, engine.Origin{})
}

func TestStepsShareWhatTheyRememberUntilSomethingChanges(t *testing.T) {
	w := newWorld()
	report := runRemembering(t, w, `plays:
  - name: p1
    hosts: m1
    steps:
      - {id: first, action: remember}
      - {id: same, action: remember}
      - {id: other, action: remember, with: {evidence: other files}}
      - {id: change, action: set, with: {key: a}}
      - {id: changed, action: remember, with: {want: done}}
  - name: p2
    hosts: m2
    steps: [{id: elsewhere, action: set, with: {key: b}}]
  - name: p3
    hosts: m1
    steps: [{id: again, action: remember, with: {want: done}}]
`)
	require.Equal(t, engine.OutcomeOK, report.Outcome)
	require.Equal(t, []string{
		"m1 get a", "m1 get a", // first and other
		"m1 get a", "m1 set a", "m1 get a", // change
		"m1 get a", // changed
		"m2 get b", "m2 set b", "m2 get b",
		"m1 get a", // again
	}, w.log)
}

func TestNothingIsRememberedAcrossRetryOrRollback(t *testing.T) {
	w := newWorld()
	w.emit = func(e engine.Event) error {
		if e.Kind == engine.StepRetry {
			w.keys["m1/a"] = "late"
		}
		return nil
	}
	report := runRemembering(t, w, `plays:
  - name: p4
    hosts: m1
    steps: [{id: wait, action: remember, with: {want: late}, retry: {attempts: 2, delay: 1s}}]
`)
	require.Equal(t, engine.OutcomeOK, report.Outcome)

	w = newWorld()
	runRemembering(t, w, `plays:
  - name: p5
    hosts: m1
    on_failure: rollback
    steps:
      - {id: change, action: put, with: {key: a}}
      - {id: fails, action: remember, with: {want: something else}}
    finally: [{id: reverted, action: remember}]
`)
	require.Contains(t, w.story("m1"), "reverted:ok")
}
