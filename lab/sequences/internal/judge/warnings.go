package judge

import (
	"fmt"
	"slices"
	"strings"
)

// lostWarnings checks rule 12.
func lostWarnings(c Command) (violations []string) {
	if c.wasKilled() {
		return nil
	}
	text := oneLine(c.Text)
	for i, e := range c.Progress {
		if e.Event != "step-ok" && e.Event != "step-changed" {
			continue
		}
		if slices.ContainsFunc(c.Progress[i+1:], e.isOutdatedBy) || slices.ContainsFunc(c.Progress, e.isDisprovedBy) {
			continue
		}
		for _, warning := range e.Warnings {
			if !strings.Contains(text, oneLine(warning)) {
				violations = append(violations, fmt.Sprintf("rule 12: the step %s has warned %q, which the summary does not say", e.Step, warning))
			}
		}
	}
	return violations
}

// isDisprovedBy reports whether another master has locked the cluster, which the master of this event could not.
func (e Event) isDisprovedBy(other Event) bool {
	hasLocked := other.Action == "lock-cluster" && other.Event == "step-ok" && len(other.Warnings) == 0
	return hasLocked && e.Action == other.Action && e.Run == other.Run && e.Host != other.Host
}

// isOutdatedBy reports whether a later step of the run has looked at the same thing again. Each assertion is another
// question, and a warning about a change stays true.
func (e Event) isOutdatedBy(later Event) bool {
	hasOnlyLooked := e.Event == "step-ok" && later.Event == "step-ok" && e.Action != "assert"
	return hasOnlyLooked && later.Run == e.Run && later.Host == e.Host && later.Action == e.Action
}
