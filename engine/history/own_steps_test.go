package history

import (
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestStepOfTheSiteIsLeftUntilItIsUndoneOrItsHostIsFinished(t *testing.T) {
	changed := []engine.Kind{engine.StepIntent, engine.StepChanged}
	undone := []engine.Kind{engine.StepIntent, engine.StepChanged, engine.StepReverting, engine.StepReverted}
	for name, c := range map[string]struct {
		action, overlay string
		kinds           []engine.Kind
		outcome         engine.Outcome
		isOwn, isLeft   bool
	}{
		"a command":            {"run-command", "", changed, engine.OutcomePartial, true, true},
		"a request":            {"http-request", "", changed, engine.OutcomePartial, true, true},
		"a step of an overlay": {"copy-file", "drain", changed, engine.OutcomePartial, true, true},
		"a built-in step":      {"copy-file", "", changed, engine.OutcomePartial, false, false},
		"skipped":              {"run-command", "", []engine.Kind{engine.StepSkipped}, engine.OutcomePartial, false, false},
		"unchanged":            {"run-command", "", []engine.Kind{engine.StepOK}, engine.OutcomePartial, true, false},
		"undone":               {"run-command", "", undone, engine.OutcomePartial, true, false},
		"on a finished host":   {"run-command", "", changed, engine.OutcomeOK, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			events := []engine.Event{stepEvent(engine.StepOK, "m1", "look")}
			for _, kind := range append([]engine.Kind{engine.StepStarted}, c.kinds...) {
				e := engine.Event{Kind: kind, Host: "m1", Step: "drain", Action: c.action, Overlay: c.overlay}
				events = append(events, e)
			}
			events = append(events, finished("m1", c.outcome), runFinished(c.outcome))
			d := Dir(t.TempDir())
			d.write(t, id(1), engine.Origin{}, []string{"m1"}, events...)

			listed := map[bool][]string{true: {"m1/drain"}}
			for _, source := range []string{"the log", "the index"} {
				runs, errs := d.Runs()
				require.Empty(t, errs)
				require.Equal(t, listed[c.isOwn], runs[0].ownSteps, source)
				require.Equal(t, listed[c.isLeft], runs[0].leftSteps, source)
			}
		})
	}
}
