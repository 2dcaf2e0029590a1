package engine_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
)

func TestLogOfAnEarlierReleaseIsShownWithoutPasswords(t *testing.T) {
	logWith := func(password string) []engine.Event {
		return []engine.Event{
			{Kind: engine.RunStarted, Origin: &engine.Origin{Invocation: &engine.Invocation{Set: []string{"login=ops:" + password}}}},
			{Kind: engine.CommandRun, Action: "run-command", Argv: "curl -u ops:" + password + " lb"},
			{Kind: engine.StepFailed, Step: "ask (https://ops:" + password + "@lb)", Error: password + " is wrong"},
		}
	}
	logged := logWith("hunter2")
	shown := engine.WithoutPasswords(logged)
	for i := range shown {
		shown[i].Redacted = 0
	}
	require.Equal(t, logWith("REDACTED"), shown)
	require.Equal(t, logWith("hunter2"), logged)
}
