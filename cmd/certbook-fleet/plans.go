package main

import (
	"fmt"
	"io"

	"certbook/cmd/internal/fleet"
	"certbook/schema/display"
)

// maxOutline is how many characters of a plan's outline leave the site.
const maxOutline = 2000

// taskResult is the result of the activity that does a task.
type taskResult struct {
	fleet.Result
	Outline string `json:"outline,omitempty"` // as in [fleet.Report]; only if somebody has to approve the plan

	Warnings    int      `json:"warnings,omitempty"`     // Their texts stay at the site.
	RedactedSet []string `json:"redacted_set,omitempty"` // as in [fleet.Report]
}

// resultOf returns the part of a report that may leave the site.
func resultOf(report fleet.Report, wave fleet.Wave) taskResult {
	result := taskResult{Result: report.Result, Warnings: len(report.Warnings), RedactedSet: report.RedactedSet}
	if wave.Approval {
		result.Outline = display.Short(report.Outline, maxOutline)
	}
	return result
}

// keepOutline stores the outline of a cluster's newest plan. A cluster that is offline keeps its plan, and so its outline.
func (s *state) keepOutline(cluster string, result taskResult) {
	switch {
	case result.Outline != "":
		if s.Outlines == nil {
			s.Outlines = map[string]string{}
		}
		s.Outlines[cluster] = result.Outline
	case result.Outcome == fleet.Due, result.Outcome == fleet.NotDue, result.Outcome == fleet.Changed:
		delete(s.Outlines, cluster)
	}
}

// planOf says what a run would change on a cluster that waits for an approval.
func (s state) planOf(cluster string) string {
	if outline := s.Outlines[cluster]; outline != "" {
		return display.Message("the plan: %s", outline)
	}
	return display.Message("only its site knows the plan; 'certbook fleet plan' shows it there")
}

// printPlans writes the plans that wait for an approval in a wave. Clusters with the same plan share a line.
func (s state) printPlans(w io.Writer, wave string) {
	var plans []string
	clusters := map[string][]string{}
	for _, m := range s.UnapprovedIn(wave) {
		plan := s.planOf(m.Name)
		if clusters[plan] == nil {
			plans = append(plans, plan)
		}
		clusters[plan] = append(clusters[plan], m.Name)
	}
	for _, plan := range plans {
		fmt.Fprintln(w, display.Line(language().Names(clusters[plan], 10)+": "+language().Text(plan)))
	}
}
