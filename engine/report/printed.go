package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

// Printed returns what steps have printed, each text once. Its label names the step and the hosts.
func Printed(rep *engine.Report) []Line {
	type printout struct{ step, text string }
	var order []printout
	hosts := map[printout][]string{}
	for _, host := range rep.Order {
		for _, step := range rep.Steps[host] {
			if step.Printed == "" {
				continue
			}
			p := printout{step.ID, step.Printed}
			if hosts[p] == nil {
				order = append(order, p)
			}
			hosts[p] = append(hosts[p], host)
		}
	}
	steps := stepOrder(rep)
	slices.SortStableFunc(order, func(a, b printout) int { return slices.Index(steps, a.step) - slices.Index(steps, b.step) })
	var lines []Line
	for _, p := range order {
		lines = append(lines, Line{Label: p.step + " (" + display.Names(hosts[p], mostHosts) + ")", Text: p.text})
	}
	return lines
}

// writePrinted writes what the steps of a plan have printed.
func writePrinted(w io.Writer, rep *engine.Report, s Style) {
	lines := Printed(rep)
	if len(lines) > 0 {
		fmt.Fprintf(w, "\n%s\n", s.Say("Printed:"))
	}
	for _, line := range lines {
		fmt.Fprintf(w, "  %s:%s\n", display.Line(line.Label), asPrinted(" ", line.Text))
	}
}

// asPrinted returns a user's text for the end of a line, after a separator. It is neither wrapped nor translated.
// Several lines are indented below, so that none of them looks like one of Certbook.
func asPrinted(separator, text string) string { return asPrintedAt(detailIndent, separator, text) }

func asPrintedAt(indent int, separator, text string) string {
	newLine := "\n" + strings.Repeat(" ", indent)
	if strings.Contains(text, "\n") {
		separator = newLine
	}
	return separator + strings.ReplaceAll(display.Text(text), "\n", newLine)
}
