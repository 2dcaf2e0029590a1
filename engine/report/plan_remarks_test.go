package report_test

import (
	"strings"
	"testing"

	"certbook/engine"
	"certbook/engine/report"

	"github.com/stretchr/testify/require"
)

// planTextOf gives the same steps to some hosts of a plan, and returns its text.
func planTextOf(rep *engine.Report, style report.Style, hosts []string, steps ...engine.StepReport) string {
	rep.Plays = []engine.PlayReport{serially("mine", rep.Order)}
	for _, host := range hosts {
		for _, step := range steps {
			step.Play = "mine"
			rep.Steps[host] = append(rep.Steps[host], &step)
		}
	}
	var out strings.Builder
	style.Width = 200
	report.Plan(&out, rep, style)
	return out.String()
}

func TestPlanNamesItsHostsIfItSparesOthers(t *testing.T) {
	change := engine.StepReport{
		ID: "motd", Status: engine.StatusPlanned, Verb: "write", Changes: []engine.Change{{Subject: "/etc/motd"}},
	}
	for name, c := range map[string]struct {
		all, changed []string
		leftOut      *engine.Report
		isNamed      bool
	}{
		"all hosts":    {[]string{"m1", "m2"}, []string{"m1", "m2"}, nil, false},
		"two of three": {[]string{"m1", "m2", "m3"}, []string{"m1", "m2"}, nil, true},
		"with a limit": {[]string{"m1", "m2"}, []string{"m1", "m2"}, planReport([]string{"m3"}), true},
		"one of two":   {[]string{"m1", "m2"}, []string{"m1"}, nil, false},
	} {
		rep := planReport(c.all)
		rep.LeftOut = c.leftOut
		summary, _, _ := strings.Cut(planTextOf(rep, report.Style{}, c.changed, change), "\n")
		require.Equal(t, c.isNamed, strings.Contains(summary, "("+strings.Join(c.changed, ", ")+")"), "%s: %s", name, summary)
	}
}

func TestPlanDoesNotPresentAHookPointAsAStep(t *testing.T) {
	hosts := []string{"m1"}
	text := planTextOf(planReport(hosts), report.Style{}, hosts,
		engine.StepReport{ID: "after_host", Action: "after_host", Status: engine.StatusPending},
		engine.StepReport{ID: "smoke", Status: engine.StatusPending, Subject: "smoke.sh", DependsOn: "after_host"},
		engine.StepReport{ID: "tell", Status: engine.StatusPending, Subject: "tell.sh", DependsOn: "smoke"},
	)
	require.NotContains(t, text, "after_host")
	require.Contains(t, text, "smoke.sh, if needed")
	require.Contains(t, text, "tell.sh, depending on step smoke")
}

func TestVerbosePlanShowsTheCommandOfAPendingStep(t *testing.T) {
	hosts := []string{"m1"}
	text := planTextOf(planReport(hosts), report.Style{Verbose: true}, hosts,
		engine.StepReport{ID: "smoke", Status: engine.StatusPending, Subject: "smoke.sh"},
		engine.StepReport{ID: "ask", Status: engine.StatusPending, Subject: "ask.sh", Withheld: "ask.sh"},
		engine.StepReport{ID: "other", Status: engine.StatusPending},
	)
	require.Contains(t, text, "? smoke.sh\n")
	require.Equal(t, 1, strings.Count(text, "      ?"), text)
}
