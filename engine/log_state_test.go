package engine_test

import (
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestFactsInMessages uses the texts that the releases have logged. Those logs must stay readable.
func TestFactsInMessages(t *testing.T) {
	var replay engine.Replay
	for _, e := range []engine.Event{
		{Kind: engine.RunStarted, Hosts: []string{"m1"}},
		{Kind: engine.LockTakenOver, Host: "m1", Message: "abandoned by root@ops; taken over: --break-lock"},
		{Kind: engine.StepOK, Host: "m1", Step: "window", Message: "not now: it is Friday"},
		{Kind: engine.StepSkipped, Host: "m1", Step: "renew", Message: "not now: it is Friday"},
	} {
		replay.Add(e)
	}
	require.True(t, replay.Activity().Origin.BreakLock)
	steps := replay.Report().Steps["m1"]
	require.Equal(t, "it is Friday", steps[0].Postponed)
	require.Empty(t, steps[1].Postponed, "this step was only skipped because of the other")
}

// TestActivity gives the same events to both views of the fold.
func TestActivity(t *testing.T) {
	renewed := []engine.Change{{Subject: "apiserver"}}
	step := func(kind engine.Kind, id string) engine.Event {
		return engine.Event{Kind: kind, Play: "p", Host: "m1", Step: id, Action: "do-" + id}
	}
	harmless := step(engine.StepChanged, "drain")
	harmless.Void = true
	changed := step(engine.StepChanged, "renew")
	changed.Done = renewed

	var past engine.Past
	var replay engine.Replay
	for _, e := range []engine.Event{
		{Kind: engine.RunStarted, Hosts: []string{"m1"}},
		step(engine.StepIntent, "drain"), harmless,
		step(engine.StepIntent, "renew"), step(engine.FileWritten, "renew"), changed,
		step(engine.StepReverted, "renew"),
		step(engine.StepIntent, "restart"),
	} {
		past.Add(e)
		replay.Add(e)
	}
	want := engine.HostActivity{
		Actions: []string{"do-drain", "do-renew", "do-restart"},
		Changes: []engine.StepChange{
			{Step: "renew", Action: "do-renew", Done: renewed, Reverted: true},
			{Step: "restart", Action: "do-restart"},
		},
		Changing:   "restart",
		WroteFiles: true,
		OpenPlay:   true,
	}
	require.Equal(t, want, past.Activity().Hosts["m1"])
	require.Equal(t, want, replay.Activity().Hosts["m1"])
}
