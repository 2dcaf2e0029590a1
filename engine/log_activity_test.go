package engine_test

import (
	"errors"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestActivityHasDetailsOfAllAttempts checks what the rollback of a rotation and the advice after a failure read.
func TestActivityHasDetailsOfAllAttempts(t *testing.T) {
	intent := []engine.Change{{Subject: "apiserver"}}
	trust, drop := map[string]any{"drop": false}, map[string]any{"drop": true}
	var replay engine.Replay
	for _, e := range []engine.Event{
		{Kind: engine.RunStarted, Run: "1", Hosts: []string{"m1", "m2"}},
		{Kind: engine.StepOK, Run: "1", Host: "m2", Step: "plan", Action: "a", Outputs: trust},
		{Kind: engine.StepIntent, Run: "1", Host: "m1", Step: "write", Action: "b", Changes: intent},
		{Kind: engine.CommandRun, Run: "1", Host: "m1", Step: "write", Action: "b", Argv: "mv x y"},
		{Kind: engine.CommandRun, Run: "1", Host: "m1", Step: "write", Action: "b", Argv: "mv y x", Code: 1},
		{Kind: engine.FileWritten, Run: "1", Host: "m1", Step: "write", Action: "b", Path: "/etc/x"},
		{Kind: engine.RunStarted, Run: "2", Hosts: []string{"m1"}, Origin: &engine.Origin{Resumes: "1"}},
		{Kind: engine.StepOK, Run: "2", Host: "m1", Step: "plan", Action: "a", Outputs: drop},
	} {
		replay.Add(e)
	}
	activity := replay.Activity()
	require.Equal(t, []engine.LoggedOutputs{{Host: "m2", Action: "a", Values: trust}, {Host: "m1", Action: "a", Values: drop}}, activity.Outputs)
	require.Equal(t, []engine.LoggedCommand{
		{Host: "m1", Action: "b", Line: "mv x y"},
		{Host: "m1", Action: "b", Line: "mv y x", Failed: true},
	}, activity.Commands)
	require.Equal(t, []engine.LoggedFile{{Host: "m1", Action: "b", Path: "/etc/x"}}, activity.Files)
	require.Equal(t, []engine.StepChange{{Step: "write", Action: "b", Intended: intent}}, activity.Hosts["m1"].Changes)
}

func TestNeedsAnswer(t *testing.T) {
	require.True(t, (&engine.Report{Err: errors.New("to run it again: certbook resume 1 --again m1/token")}).NeedsAnswer())
	require.False(t, (&engine.Report{Err: errors.New("exit status 1")}).NeedsAnswer())
	require.False(t, (&engine.Report{}).NeedsAnswer())
}
