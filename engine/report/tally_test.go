package report_test

import (
	"testing"

	"certbook/engine"
	"certbook/engine/report"

	"github.com/stretchr/testify/require"
)

func TestSummaryNamesRemovalsAndRestarts(t *testing.T) {
	undo := &engine.StepReport{Verb: "restore", Role: engine.RoleUndoesRun, Status: engine.StatusChanged}
	undo.Done = []engine.Change{{Subject: "/old", To: "restored"}, {Subject: "/new", To: "removed"}}
	restart := &engine.StepReport{Verb: "restart", Status: engine.StatusChanged}
	restart.Done = []engine.Change{{Subject: "a"}, {Subject: "b"}, {Subject: "c"}, {Subject: "d"}, {Subject: "e"}}
	require.Equal(t, []report.Line{
		{Label: "restored", Text: "/old"},
		{Label: "removed", Text: "/new"},
		{Label: "restarted", Text: "a, b, c, d, e"},
	}, report.Deeds(onOneMaster(undo, restart)))
}
