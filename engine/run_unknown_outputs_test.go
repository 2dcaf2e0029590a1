package engine_test

import (
	"context"
	"testing"

	"certbook/engine"
	"certbook/engine/language"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// omitAction leaves out some of its outputs, as a plug-in may.
type omitAction struct{}

func (omitAction) Check(context.Context, engine.Probe) (engine.Result, error) {
	omitted := language.Unknown{IsOmitted: true}
	return engine.Result{Outputs: seen{}, Unknown: map[string]language.Unknown{"have": omitted, "count": omitted, "names": omitted}}, nil
}

func TestOmittedOutputGetsItsDefaultInAResumedRun(t *testing.T) {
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
	require.Contains(t, w.did(), "m1 set k7")
}

const omittingSteps = `  - {id: x, action: omit}
  - {id: many, action: omit, each: [1, 2]}
`

func TestChangeGetsNoOmittedText(t *testing.T) {
	for code, output := range map[string]string{
		`steps.x.have`:                 `steps.x.have`,
		`steps.x?.have`:                `steps.x?.have`,
		`trim(steps.x.have) ?? "none"`: `steps.x.have`,
		`hosts["m1"].steps.x.have`:     `hosts.m1.steps.x.have`,
		`steps.many.have[1]`:           `steps.many.have[1]`,
		`steps.many.have[-1]`:          `steps.many.have[-1]`,
	} {
		w := newWorld()
		rep := w.run(t, one(omittingSteps+`  - {id: y, action: put, with: {key: a, value: '<${`+code+`}>'}}`))
		assert.ErrorContains(t, rep.Err, output+" has no value, because the plug-in has not printed it", code)
		assert.ErrorContains(t, rep.Err, "give it a default, as in ("+output+` ?? "none")`, code)
		assert.Empty(t, w.keys, code)
	}
}

func TestChangeMayTestAnOmittedOutput(t *testing.T) {
	for code, want := range map[string]string{
		`steps.x.have ?? "none"`:                     "none",
		`steps.x.have ?? ""`:                         "",
		`steps.many.have[0] ?? "none"`:               "none",
		`steps.x.have == "" ? "none" : steps.x.have`: "none",
		`steps.x.count`:                              "0",
		`join(map(steps.x.names, # + "/"), "")`:      "",
		`steps.x.text`:                               "", // The plug-in has printed this empty text.
		`steps.x.text ?? "none"`:                     "",
	} {
		w := newWorld()
		rep := w.run(t, one(omittingSteps+`  - {id: y, action: put, with: {key: a, value: '<${`+code+`}>'}}`))
		require.NoError(t, rep.Err, code)
		assert.Equal(t, "<"+want+">", w.keys["m1/a"], code)
	}
}

func TestCleanupWithoutItsTextFailsAndTheOthersRun(t *testing.T) {
	w := newWorld()
	rep := w.run(t, one(omittingSteps+`  finally:
  - {id: y, action: put, with: {key: a, value: "${steps.x.have}"}}
  - {id: z, action: put, with: {key: b, value: '${steps.x.have ?? "none"}'}}`))
	require.ErrorContains(t, rep.Err, "steps.x.have has no value")
	assert.Equal(t, map[string]string{"m1/b": "none"}, w.keys)
}
