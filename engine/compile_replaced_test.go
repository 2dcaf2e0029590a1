package engine_test

import (
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func TestAStepIsOnlyReplacedIfNoOtherNeedsItsOutputs(t *testing.T) {
	const (
		losesOutputs = "{id: a, action: find, with: {key: a}}"
		keepsOutputs = "{id: a, action: put, with: {key: a}}"
		needsOutput  = `steps.a.have == ""`
	)
	for name, c := range map[string]struct {
		condition, changes string
		isRefused          bool
	}{
		"an output is needed":         {needsOutput, losesOutputs, true},
		"the new action has it too":   {needsOutput, keepsOutputs, false},
		"its reader is disabled":      {needsOutput, losesOutputs + ", {id: b, off: not needed}", false},
		"its reader has a default":    {`(steps.a?.have ?? "") == ""`, losesOutputs, false},
		"only the status is needed":   {"steps.a.changed", losesOutputs, false},
		"another step has the output": {`steps.a.changed && steps.other.have == ""`, losesOutputs, false},
	} {
		t.Run(name, func(t *testing.T) {
			reader := "{id: b, action: look, when: '" + c.condition + "'}"
			book := compiler(t, playOf("{id: a, action: look}", "{id: other, action: look}", reader))
			book.Overlays = []*schema.Overlay{overlay(t, "steps: ["+c.changes+"]\n")}
			_, err := book.Compile()
			if c.isRefused {
				require.ErrorContains(t, err, `step "a" cannot be replaced, because other steps need the outputs of look: b;`)
			} else {
				require.NoError(t, err)
			}
		})
	}
}

func TestAStepOfAnEarlierOverlayKeepsItsNeededOutputs(t *testing.T) {
	const steps = `[{id: a, action: look}, {id: b, action: look, when: 'steps.a.have == ""'}]`
	for _, insertion := range []string{
		"{after: first, steps: " + steps + "}",
		"{after: p, plays: [{name: q, hosts: m1, steps: " + steps + "}]}",
	} {
		book := compiler(t, playOf("{id: first, action: look}"))
		book.Overlays = []*schema.Overlay{
			overlay(t, "insert: ["+insertion+"]\n"),
			overlay(t, "steps: [{id: a, action: find, with: {key: a}}]\n"),
		}
		_, err := book.Compile()
		require.ErrorContains(t, err, `step "a" cannot be replaced`, insertion)
	}
}
