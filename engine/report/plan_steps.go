package report

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

// planSteps writes what a run would do, by host and step, including steps that have nothing to
// change.
func planSteps(w io.Writer, rep *engine.Report, s Style) {
	changes, pending := 0, 0
	for _, host := range rep.Order {
		fmt.Fprintf(w, "%s\n", display.Line(host))
		if err := rep.Hosts[host].Err; err != nil && len(rep.Steps[host]) == 0 {
			fmt.Fprintf(w, "  %s %s\n", s.paint(red, "would fail:"), display.Line(s.Text(err.Error())))
		}
		for _, step := range rep.Steps[host] {
			planStep(w, step, s)
			changes += len(step.Changes)
			if step.Status == engine.StatusPending {
				pending++
			}
		}
	}
	writeDirectories(w, rep, s)
	writePrinted(w, rep, s)
	Findings(w, rep, s)
	switch {
	case rep.Err != nil:
		fmt.Fprintf(w, "\n%s\n", s.paint(red, "This run would fail."))
	case changes == 0 && pending == 0:
		fmt.Fprintf(w, "\nNothing would change.\n")
	default:
		fmt.Fprintf(w, "\n%s would be made", display.Count(changes, "change"))
		if pending > 0 {
			fmt.Fprintf(w, "; %s can only be checked during the run", display.Count(pending, "step"))
		}
		fmt.Fprintln(w, ".")
	}
}

// reasonColumn is where the text after the name of a step starts.
const reasonColumn = 25

// reason returns why a step has failed, after a word in red.
func (s Style) reason(word string, step *engine.StepReport) string {
	text := display.Wrap(word+" "+display.Line(s.Text(step.Reason)), s.Width, reasonColumn)
	return strings.Replace(text, word, s.paint(red, word), 1)
}

func planStep(w io.Writer, step *engine.StepReport, s Style) {
	switch step.Status {
	case engine.StatusPlanned:
		fmt.Fprintf(w, "  %-22s %s\n", step.ID, s.paint(yellow, step.Action+place(step.On)))
		for _, c := range step.Changes {
			text := display.Wrap(Describe(c), s.Width, 8)
			if isScript := step.Object == "command" && strings.Contains(c.Subject, "\n"); isScript {
				text = "run:" + asPrintedAt(10, "", c.Subject)
			}
			fmt.Fprintf(w, "      %s %s\n", s.paint(yellow, "~"), text)
		}
	case engine.StatusPending, engine.StatusSkipped:
		fmt.Fprintf(w, "  %-22s %s\n", step.ID, s.paint(dim, display.Wrap(string(step.Status)+": "+display.Line(step.Reason), s.Width, reasonColumn)))
		if step.Subject != "" && step.Withheld == "" {
			fmt.Fprintf(w, "      %s%s\n", s.paint(yellow, "?"), asPrintedAt(10, " ", step.Subject))
		}
	case engine.StatusFailed:
		fmt.Fprintf(w, "  %-22s %s\n", step.ID, s.reason("would fail:", step))
	default:
		fmt.Fprintf(w, "  %-22s %s\n", step.ID, display.Wrap(display.Line(cmp.Or(step.Reason, "nothing to change")), s.Width, reasonColumn))
	}
	for _, dir := range step.Removed {
		fmt.Fprintf(w, "      %s %s: removed\n", s.paint(yellow, "-"), display.Line(dir))
	}
	for _, warning := range step.Warnings {
		text := display.Wrap("warning: "+display.Line(s.Text(warning)), s.Width, 8)
		fmt.Fprintf(w, "      %s\n", strings.Replace(text, "warning:", s.paint(yellow, "warning:"), 1))
	}
}
