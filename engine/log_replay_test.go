package engine_test

import (
	"context"
	"encoding/json"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestReplay reads events from their JSON, as they are in a log: a plan with its changes, and a run
// whose outputs are evidence. TestRandomRuns compares more reports.
func TestReplay(t *testing.T) {
	actions := registry()
	look := actions["look"]
	look.Logged = true
	actions["look"] = look
	for _, plan := range []bool{true, false} {
		w := newWorld()
		c := compiler(t, "plays:\n- {name: p, hosts: all, steps: [{id: a, action: put, with: {key: k}}, {id: b, action: look, on: m2}]}\n")
		c.Registry, c.Run.Plan = actions, plan
		p, err := c.Compile()
		require.NoError(t, err)
		want := w.runner().Run(context.Background(), p, engine.Origin{})
		replay := engine.Replay{Registry: actions}
		for _, e := range w.events {
			line, err := json.Marshal(e)
			require.NoError(t, err)
			var logged engine.Event
			require.NoError(t, json.Unmarshal(line, &logged))
			replay.Add(logged)
		}
		got := replay.Report()
		require.Equal(t, plan, got.Run.Plan)
		require.Equal(t, want.Outcome, got.Outcome)
		require.Equal(t, hostFacts(want, "m1"), hostFacts(got, "m1"))
		if plan {
			require.NotEmpty(t, got.Steps["m1"][0].Changes)
			continue
		}
		last := got.Steps["m1"][1]
		require.Equal(t, want.Steps["m1"][1].Outputs, last.Outputs)
		ran := want.Steps["m1"][1]
		require.WithinRange(t, last.Started, ran.Started, ran.Started.Add(ran.Duration), "the clock goes on with every look of the other host")
		require.NotNil(t, last.Outputs)
		require.Equal(t, "m2", last.On)
	}
}
