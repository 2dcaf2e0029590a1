package actions

import (
	"slices"

	"certbook/actions/internal/steps/window"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// This file has what can be said about the steps that hold a run back, before any host is asked.

// WindowHours are the regular hours of a maintenance window on one host.
type WindowHours = window.Hours

// Windows returns the hours of the maintenance windows in a plan, and the steps whose hours only a run can tell.
func Windows(plan *engine.Plan) (hours []WindowHours, unknown []schema.Pos) {
	return window.HoursOf(plan)
}

// WindowWarnings names the maintenance windows in a plan that are probably not open when their authors think.
func WindowWarnings(plan *engine.Plan) []string { return window.Warnings(plan) }

// ConfirmWarnings names the steps of a plan that ask a question, and says what an unattended run does there.
// A step that is told to pass needs no warning.
func ConfirmWarnings(plan *engine.Plan) []string {
	var warnings []string
	for _, step := range plan.StepsOf("confirm") {
		id := step.Written.ID
		switch choice, isGiven := step.Written.With["unattended"]; {
		case !isGiven || choice.IsNull():
			warnings = append(warnings, display.Message("%s: an unattended run asks nobody, and passes the step %s; "+
				"to leave the change to a person, give the step the argument unattended: postpone", id.Pos, id))
		case choice.Plain() == "postpone":
			warnings = append(warnings, display.Message("%s: the step %s postpones every unattended run that reaches it, "+
				"so a person has to run what is due", id.Pos, id))
		}
	}
	return slices.Compact(warnings)
}
