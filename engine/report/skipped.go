package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

// writeSkipped names the user's own steps whose condition is false on every host. A wrong condition would otherwise
// look like a step that has nothing to change.
func writeSkipped(w io.Writer, rep *engine.Report, s Style) {
	isUnmet, runsSomewhere := map[string]bool{}, map[string]bool{}
	for _, steps := range rep.Steps {
		for _, step := range steps {
			isUnmet[step.ID] = isUnmet[step.ID] || step.Unmet
			runsSomewhere[step.ID] = runsSomewhere[step.ID] || step.Status != engine.StatusSkipped
		}
	}
	skipped := slices.DeleteFunc(stepOrder(rep), func(id string) bool { return !isUnmet[id] || runsSomewhere[id] })
	if len(skipped) > 0 {
		line := s.Say("Skipped on every host, because the condition is false: %s", display.Line(strings.Join(skipped, ", ")))
		fmt.Fprintf(w, "\n%s\n", display.Wrap(line, s.Width, 0))
	}
}

// turnedOffLines names the steps that an overlay has turned off, with their hosts.
func turnedOffLines(rep *engine.Report, s Style) []Line {
	var off stepsWithHosts
	for _, host := range rep.Order {
		for _, step := range rep.Steps[host] {
			if (engine.Event{Message: step.Reason, Disabled: step.Disabled}).TurnedOff() != "" {
				off.add(&engine.StepReport{ID: step.ID}, host) // The overlay knows it by its id, and not by its title.
			}
		}
	}
	if len(off) == 0 {
		return nil
	}
	return []Line{{s.Say("turned off"), off.text(s)}}
}
