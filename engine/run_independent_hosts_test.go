package engine_test

import (
	"context"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// planOneHostAtATime plans a play that continues after failures, in which hosts may not wait for each other.
// It leaves out m2, whose variables have other types, so that the hosts share all their steps.
func planOneHostAtATime(t *testing.T, w *world, steps string) *engine.Report {
	t.Helper()
	c := compiler(t, "plays:\n- name: p\n  hosts: [m1, m3]\n  serial: all\n  on_failure: continue\n  steps:\n"+steps)
	c.Run.Plan = true
	plan, err := c.Compile()
	require.NoError(t, err)
	runner := w.runner()
	runner.Forks = 1
	return runner.Run(context.Background(), plan, engine.Origin{})
}

// TestPlanWaitsForResultsOfOtherHosts has steps that all hosts share. If m1 did not wait for m3, the plan
// would skip or fail a step that the run carries out.
func TestPlanWaitsForResultsOfOtherHosts(t *testing.T) {
	for name, test := range map[string]struct {
		step string
		want engine.Status
	}{
		"in a condition": {`{id: b, action: put, when: 'hosts.m3.steps.a.status == "ok"', with: {key: b}}`, engine.StatusPlanned},
		"in an argument": {`{id: b, action: look, with: {text: '${hosts.m3.steps.a.have}'}}`, engine.StatusOK},
	} {
		t.Run(name, func(t *testing.T) {
			rep := planOneHostAtATime(t, newWorld(), "  - {id: a, action: look}\n  - "+test.step+"\n")
			require.NoError(t, rep.Err)
			for _, host := range rep.Order {
				require.Equal(t, test.want, rep.Steps[host][1].Status, host)
			}
		})
	}
}

// TestPlanThatOnlyReadsDoesNotWait keeps 'certbook check' from holding a connection to every host at once.
func TestPlanThatOnlyReadsDoesNotWait(t *testing.T) {
	w := newWorld()
	rep := planOneHostAtATime(t, w, "  - {id: a, action: look, with: {key: a}}\n  - {id: b, action: look, with: {key: b}}\n")
	require.NoError(t, rep.Err)
	require.Equal(t, []string{"m1 get a", "m1 get b", "m3 get a", "m3 get b"}, w.log)
}
