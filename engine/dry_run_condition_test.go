package engine_test

import (
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// The plan is for m1, and does not know the result of the step w.
func TestAPlanSkipsAStepWhoseConditionIsFalseWithAnyResult(t *testing.T) {
	const skipped, pending = engine.StatusSkipped, engine.StatusPending
	for condition, want := range map[string]engine.Status{
		`host.name == "m2" && steps.w.changed`:                        skipped,
		`steps.w.changed and host.name == "m2"`:                       skipped,
		`host.name == "m1" && steps.w.changed`:                        pending,
		`host.name == "m2" || steps.w.changed`:                        pending,
		`host.name == "m1" && !steps.w.changed`:                       pending,
		`!(host.name == "m1" || steps.w.changed)`:                     skipped,
		`not (steps.w.changed or host.name == "m1")`:                  skipped,
		`!(host.name == "m2" || steps.w.changed)`:                     pending,
		`!(host.name == "m1" && steps.w.changed)`:                     pending,
		`(host.name == "m2" || host.name == "m3") && steps.w.changed`: skipped,
		`(host.name == "m2" || host.name == "m1") && steps.w.changed`: pending,
		`(host.name == "m2") == steps.w.changed`:                      pending,
		`!run.dry && steps.w.changed`:                                 pending,
	} {
		rep := newWorld().plan(t, playOf(writesFile, "{id: z, action: look, when: '"+condition+"'}"))
		require.NoError(t, rep.Err, condition)
		require.Equal(t, want, rep.Steps["m1"][1].Status, condition)
	}
}
