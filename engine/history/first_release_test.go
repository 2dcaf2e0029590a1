package history

import (
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestLogsOfTheFirstRelease(t *testing.T) {
	ended := map[string]bool{}
	add := upgraded(func(e engine.Event) {
		if e.Kind == engine.HostFinished {
			ended[e.Host] = e.Ended
		}
	})
	for _, e := range []engine.Event{
		{Kind: engine.BatchStarted},
		{Kind: engine.StepFailed, Host: "failed"},
		{Kind: engine.HostFinished, Host: "failed", Outcome: engine.OutcomePartial},
		{Kind: engine.HostFinished, Host: "stopped", Outcome: engine.OutcomeOK},
		{Kind: engine.BatchStarted},
		{Kind: engine.HostFinished, Host: "done", Outcome: engine.OutcomeOK},
		{Kind: engine.HostFinished, Host: "interrupted", Outcome: engine.OutcomeInterrupted},
	} {
		add(e)
	}
	require.Equal(t, map[string]bool{"failed": false, "stopped": false, "done": true, "interrupted": false}, ended)
}
