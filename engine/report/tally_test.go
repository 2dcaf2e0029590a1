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

func TestWhatIsChangedElsewhereIsNotOnTheHost(t *testing.T) {
	hosts := []string{"m1", "m2"}
	rep := planReport(hosts, serially("p", hosts))
	fetch := &engine.StepReport{ID: "fetch", Play: "p", Verb: "write", Object: "file", Status: engine.StatusPlanned}
	fetch.Changes = []engine.Change{{Subject: "a on the controller", Object: "fetched file"}}
	drain := &engine.StepReport{ID: "drain", Play: "p", Verb: "run", On: "lb", Status: engine.StatusPlanned}
	drain.Changes = []engine.Change{{Subject: "drain"}}
	rep.Steps["m1"], rep.Steps["m2"] = []*engine.StepReport{fetch}, []*engine.StepReport{drain}
	summary, _ := report.Planned(rep)
	require.Contains(t, summary, "write a on the controller, run drain on lb.")

	fetch.Status, drain.Status = engine.StatusChanged, engine.StatusChanged
	require.Equal(t, []report.Line{
		{Label: "wrote", Text: "a on the controller, for m1"},
		{Label: "ran", Text: "drain (on lb), for m2"},
	}, report.Deeds(rep))
}
