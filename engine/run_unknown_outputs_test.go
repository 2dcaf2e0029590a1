package engine_test

import (
	"context"
	"testing"

	"certbook/engine"
	"certbook/engine/language"

	"github.com/stretchr/testify/require"
)

// omitAction leaves out some of its outputs, as a plug-in may.
type omitAction struct{}

func (omitAction) Check(context.Context, engine.Probe) (engine.Result, error) {
	omitted := language.Unknown{IsOmitted: true}
	return engine.Result{Outputs: seen{}, Unknown: map[string]language.Unknown{"have": omitted, "count": omitted}}, nil
}

func TestOmittedOutputIsEmptyInAResumedRun(t *testing.T) {
	const plays = `plays:
- {name: ask, hosts: m1, steps: [{id: ask, action: omit}]}
- name: work
  hosts: m1
  steps:
  - {id: first, action: put, with: {key: first}}
  - {id: second, action: put, with: {key: "k${steps.ask.count ?? 7}"}}
`
	w := newWorld()
	w.fail["m1 set first"] = 1
	require.Error(t, w.run(t, plays).Err)
	require.NoError(t, w.again(t, plays, &engine.Past{}).Err)
	require.Contains(t, w.did(), "m1 set k0")
}
