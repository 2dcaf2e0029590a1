package engine_test

import (
	"context"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

const twoBackups = `plays:
- name: p
  hosts: m1
  steps:
  - {id: a, action: put, with: {key: a}}
  - {id: b, action: put, with: {key: b}}
`

// runWithOldRuns runs twoBackups as the third attempt of an operation, on a host that has the directories of four runs.
func runWithOldRuns(t *testing.T, w *world, isPlan bool) []*engine.StepReport {
	t.Helper()
	c := compiler(t, twoBackups)
	c.Run.Operation, c.Run.ID, c.Run.Plan = "run-2", "run-4", isPlan
	put := c.Registry["put"]
	put.OldRuns = func(context.Context, engine.Probe, engine.Action, string, map[string]any) (string, []string, error) {
		return "/old", []string{"/old/run-1", "/old/run-2", "/old/run-3"}, nil
	}
	c.Registry["put"] = put
	plan, err := c.Compile()
	require.NoError(t, err)
	return w.runner().Run(t.Context(), plan, engine.Origin{}).Steps["m1"]
}

func TestPlanAndRunNameTheSameOldRuns(t *testing.T) {
	for isPlan, did := range map[bool]string{true: "", false: "m1 set a, m1 rm -rf, m1 set b"} {
		w := newWorld()
		steps := runWithOldRuns(t, w, isPlan)
		require.Equal(t, did, w.did())
		require.Equal(t, []string{"/old/run-1"}, steps[0].Removed, "a rollback needs the files of all attempts")
		require.Empty(t, steps[1].Removed)
	}
}

func TestOldRunsOfAFailedRun(t *testing.T) {
	w := newWorld()
	w.fail["m1 set a"] = 1
	require.Empty(t, runWithOldRuns(t, w, false)[0].Removed)
	require.NotContains(t, w.did(), "rm")

	w = newWorld()
	w.fail["m1 set b"] = 1
	reverted := runWithOldRuns(t, w, false)[0]
	require.Equal(t, engine.StatusReverted, reverted.Status)
	require.Equal(t, []string{"/old/run-1"}, reverted.Removed, "they are still gone")
}

func TestOldRunsThatCannotBeRemoved(t *testing.T) {
	w := newWorld()
	w.fail["m1 rm -rf"] = -1
	step := runWithOldRuns(t, w, false)[0]
	require.Equal(t, engine.StatusChanged, step.Status)
	require.Empty(t, step.Removed)
	require.Len(t, step.Warnings, 1)
	require.Contains(t, step.Warnings[0], "cannot remove the files of old runs")
}
