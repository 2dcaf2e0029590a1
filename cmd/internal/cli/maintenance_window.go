package cli

import (
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// previewedTime returns the time at which a plan has judged a maintenance window, or "" if that was the present.
func previewedTime(rep *engine.Report) string {
	for _, host := range rep.Order {
		for _, step := range rep.Steps[host] {
			if at, _ := step.PublicOutputs()["preview"].(string); at != "" && step.Action == "maintenance-window" {
				return at
			}
		}
	}
	return ""
}

// withoutPreview returns a command line without the --set that gives a variable the previewed time.
func withoutPreview(argv []string, at string) []string {
	for i := 1; i < len(argv); i++ {
		if argv[i-1] == "--set" && strings.Contains(argv[i], at) {
			return withoutPreview(slices.Concat(argv[:i-1], argv[i+1:]), at)
		}
	}
	return argv
}

// windowHint tells somebody whose run was postponed by a maintenance window how to get past it.
func (l job) windowHint(rep result) string {
	isWindow := func(hold engine.Hold) bool { return !hold.Until.IsZero() }
	if l.forTimer || !slices.ContainsFunc(rep.Report.Holds(), isWindow) {
		return ""
	}
	style := l.prompts.std.style(l.prompts.std.err, false)
	if rep.Origin.Resumes != "" || l.expected != nil { // Neither a resume nor a saved plan takes other variables.
		in := rep.Origin.Invocation
		earlier := advice.Run(in.Playbook, in.Set...)
		earlier.Limit = in.Limit
		command := l.Scope().ForUser().Again(earlier, "ignore_window=true").Command()
		return display.Labeled(style.Say("if this cannot wait for the window, start the run again:"), style.Text(command), style.Width)
	}
	return display.Wrap(style.Say("if this cannot wait for the window, repeat the command with --set ignore_window=true"), style.Width, 0)
}
