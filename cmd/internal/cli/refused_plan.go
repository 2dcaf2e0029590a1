package cli

import (
	"errors"

	"certbook/engine"
	"certbook/engine/report"
	"certbook/schema/display"
)

// shownOn returns the report of a plan as it is printed. On a terminal, a refused plan ends with its next steps, so
// the errors and findings above them leave out the first of these. In a file or a pipe, each of them stays complete.
func (r result) shownOn(style report.Style) *engine.Report {
	if style.Width == 0 || r.Err == nil || len(r.Next) == 0 || len(r.Report.Route) == 0 {
		return r.Report
	}
	firstStep := r.Report.Route[0].Advice.String()
	shown := *r.Report
	shown.Hosts, shown.Steps = map[string]*engine.HostReport{}, map[string][]*engine.StepReport{}
	for name, original := range r.Report.Hosts {
		host, problem := *original, ""
		fixable, hasFix := errors.AsType[*display.FixableError](host.Err)
		for _, original := range r.Report.Steps[name] {
			step := *original
			if hasFix && fixable.Fix == firstStep && step.Reason == fixable.Error() {
				problem = fixable.Problem.Error()
				step.Reason = problem
			}
			shown.Steps[name] = append(shown.Steps[name], &step)
		}
		host.Findings = nil
		for _, finding := range original.Findings {
			if finding.Cure == firstStep {
				finding.Cure = ""
			}
			if isSaid := finding.What == problem && finding.Cure == ""; !isSaid {
				host.Findings = append(host.Findings, finding)
			}
		}
		shown.Hosts[name] = &host
	}
	return &shown
}
