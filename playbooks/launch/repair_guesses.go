package launch

import (
	"context"
	"maps"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/engine/report"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// This file shows what a repair guesses, before it writes the file.

// hasDamagedFiles reports whether a check has found a certificate that cannot serve as the model for its successor.
func hasDamagedFiles(check *engine.Report) bool {
	return slices.ContainsFunc(report.Problems(check), func(problem report.Note) bool { return problem.Path != "" })
}

// fileWarnings returns the warnings about the files that some steps are to write, each once and with its hosts. They
// say how a new file may differ from the old one, as in its names, and no later check can tell that.
func (r *repair) fileWarnings(rep *engine.Report) (list []string) {
	var aboutFiles []string
	var advised []advice.Advice
	for _, step := range slices.Concat(slices.Collect(maps.Values(rep.Steps))...) {
		for _, change := range step.Changes {
			aboutFiles = append(aboutFiles, change.Warnings...)
			advised = append(advised, change.Advice)
		}
	}
	for _, warning := range report.Warnings(rep) {
		text := warning.What
		isOfWarning := func(a advice.Advice) bool { return a.Text != "" && strings.HasPrefix(warning.What, a.Text) }
		if i := slices.IndexFunc(advised, isOfWarning); i >= 0 {
			fix := advised[i]
			fix.Limit = strings.Join(warning.Hosts, ",")
			text = r.site.Scope().Complete(fix).String()
		}
		if slices.Contains(aboutFiles, warning.What) {
			line := display.Message("%s: %s", display.Names(warning.Hosts, 8), text)
			list = append(list, line)
			r.guessIn[line] = warning.What
		}
	}
	return list
}

// announcingGuesses lets a run print the warnings about a file before it writes that file, unless they were shown with
// the step of the route. No plan can foresee what follows from the steps before it.
func (r *repair) announcingGuesses(run Work) Work {
	var shown []string
	for _, p := range r.agreed {
		shown = append(shown, mapped(p.Cost.Warnings, func(line string) string { return r.guessIn[line] })...)
	}
	return func(ctx context.Context, ctl Control) (*Result, error) {
		follow, firstHost := ctl.Events, map[string]string{}
		ctl.Events = func(e engine.Event) {
			if e.Kind == engine.StepIntent {
				r.announce(e, shown, firstHost)
			}
			if follow != nil {
				follow(e)
			}
		}
		return run(ctx, ctl)
	}
}

// announce prints the warnings about the files that a step is about to write, except those that the route has shown.
// firstHost has the host for which each text was printed. Another host only gets a reference to that.
func (r *repair) announce(intent engine.Event, shown []string, firstHost map[string]string) {
	step := &engine.StepReport{Changes: intent.Changes}
	for _, text := range intent.Warnings {
		isAboutOther := func(c engine.Change) bool { return !slices.Contains(c.Warnings, text) }
		files := mapped(slices.DeleteFunc(slices.Clone(intent.Changes), isAboutOther), func(c engine.Change) string { return c.Subject })
		switch first := firstHost[text]; {
		case len(files) == 0, first == intent.Host, slices.Contains(shown, text):
		case first == "":
			firstHost[text] = intent.Host
			step.Warnings = append(step.Warnings, text)
		default:
			r.site.warn(display.Message("%s: the same as for %s, about %s", intent.Host, first, display.Names(files, 4)))
		}
	}
	steps := map[string][]*engine.StepReport{intent.Host: {step}}
	r.site.warn(r.fileWarnings(&engine.Report{Order: []string{intent.Host}, Steps: steps})...)
}
