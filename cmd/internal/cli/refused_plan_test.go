package cli

import (
	"errors"
	"strings"
	"testing"

	"certbook/engine"
	"certbook/engine/report"
	"certbook/playbooks/launch"
	"certbook/schema/advice"
	"certbook/schema/display"

	"github.com/stretchr/testify/require"
)

func TestRefusedPlanLeavesItsFirstStepToTheEnd(t *testing.T) {
	const problem, fix = "ca.crt is broken", "move it away"
	err := display.WithFix(errors.New(problem), fix)
	rep := &engine.Report{
		Err: err, Order: []string{"m1"}, Plays: []engine.PlayReport{{Name: "p"}},
		Hosts: map[string]*engine.HostReport{"m1": {Err: err, Findings: []engine.Finding{{What: problem, Cure: fix}, {What: "more", Cure: "do that later"}}}},
		Steps: map[string][]*engine.StepReport{"m1": {{ID: "preflight", Play: "p", Status: engine.StatusFailed, Reason: err.Error()}}},
		Route: []advice.Step{{Advice: advice.Manual(fix)}},
	}
	refused := result{Result: &launch.Result{Report: rep, Next: []string{"first, " + fix}}}
	refused.Err = err
	printed := func(style report.Style) string {
		var out strings.Builder
		report.Plan(&out, refused.shownOn(style), style)
		return out.String()
	}
	onTerminal := printed(report.Style{Width: 80})
	require.Equal(t, 1, strings.Count(onTerminal, problem), onTerminal)
	require.NotContains(t, onTerminal, fix)
	require.Contains(t, onTerminal, "do that later")
	require.Equal(t, 2, strings.Count(printed(report.Style{}), fix), "the report itself is unchanged")
}
