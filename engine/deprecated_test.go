package engine_test

import (
	"context"
	"testing"
	"time"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// oldLock is an engine.Keeper.
type oldLock struct {
	Name string `yaml:"name" doc:"of the lock"`
	did  *[]string
}

func (*oldLock) Check(context.Context, engine.Probe) (engine.Result, error) {
	return engine.Result{}, nil
}
func (*oldLock) Renew(context.Context, engine.Host) error { return nil }

func (l *oldLock) Take(context.Context, engine.Host) (engine.Result, time.Duration, error) {
	*l.did = append(*l.did, "take "+l.Name)
	return engine.Result{}, time.Hour, nil
}

func (l *oldLock) Release(context.Context, engine.Host) error {
	*l.did = append(*l.did, "release "+l.Name)
	return nil
}

// oldPause is an engine.Waiter that always gives up.
type oldPause struct{}

func (*oldPause) Waits()                                   {}
func (*oldPause) Apply(context.Context, engine.Host) error { return context.DeadlineExceeded }

func (*oldPause) Check(context.Context, engine.Probe) (engine.Result, error) {
	return engine.Result{Changes: []engine.Change{{Subject: "time"}}}, nil
}

func TestDeprecatedActionsAndFacts(t *testing.T) {
	type facts struct {
		Rack string `expr:"rack"`
	}
	var did []string
	c := compiler(t, one("  - {id: a, action: lock, with: {name: '${facts.rack}'}}\n  - {id: b, action: pause}\n"))
	c.Facts, c.Registry = facts{}, engine.Registry{
		"lock":  {New: func(engine.Workspace) engine.Action { return &oldLock{did: &did} }},
		"pause": {New: func(engine.Workspace) engine.Action { return &oldPause{} }},
	}
	plan, err := c.Compile()
	require.NoError(t, err)
	require.Empty(t, plan.Warnings)
	r := newWorld().runner()
	r.Gather = func(context.Context, engine.Probe) (any, error) { return facts{"r7"}, nil }
	r.Sleep = func(ctx context.Context, _ time.Duration) error { <-ctx.Done(); return ctx.Err() }
	require.Equal(t, engine.OutcomeUnchanged, r.Run(t.Context(), plan, engine.Origin{}).Outcome, "waiting changes nothing")
	require.Equal(t, []string{"take r7", "release r7"}, did)
}
