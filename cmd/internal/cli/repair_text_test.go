package cli

import (
	"strings"
	"testing"

	"certbook/engine"
	"certbook/playbooks/launch"
	"certbook/schema/advice"
	"certbook/schema/display"

	"github.com/stretchr/testify/require"
)

func TestRepairDoesNotWarnOfTheOutageThatItHasNamed(t *testing.T) {
	down := display.WithSummary("cannot lock the cluster: connection refused", advice.SkippedWithoutAPI())
	run := &engine.Report{
		Outcome: engine.OutcomeOK, Order: []string{"m1"}, Hosts: map[string]*engine.HostReport{"m1": {}},
		Steps: map[string][]*engine.StepReport{"m1": {{Warnings: []string{down, "the clock is wrong"}}}},
	}
	for outage, isNews := range map[advice.Outage]bool{advice.OutageOngoing: false, advice.OutageBrief: true} {
		var out strings.Builder
		p := &repairPrinter{job: newJob(streams{out: &out, err: &out}, documents{}, options{})}
		require.NoError(t, p.afterStep(t.Context(), advice.Step{Cost: advice.Cost{API: outage}}, result{Result: &launch.Result{Report: run}}))
		require.Contains(t, out.String(), "the clock is wrong")
		require.Equal(t, isNews, strings.Contains(out.String(), "the API server does not answer"), outage)
	}
}
