package work

import (
	"fmt"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

// outlinedStep is what one step of a plan does on all hosts.
type outlinedStep struct {
	id, verb, object string
	changes          int
	hosts            int
}

// outline says in one line what a plan would change: "renew 33 certificates on 3 hosts (step renew), ...".
//
// An outline may leave its site. It is therefore made only of counts, the ids of steps, and the words with
// which actions describe themselves. It has no argument, path or text from a host.
func outline(plan *engine.Report) string {
	var steps []*outlinedStep
	var undecided []string // These steps may change something, depending on what earlier steps do.
	for _, host := range plan.Order {
		for _, s := range plan.Steps[host] {
			if s.Status == engine.StatusPending && s.Effect == engine.Changes {
				if !slices.Contains(undecided, s.ID) {
					undecided = append(undecided, s.ID)
				}
				continue
			}
			if s.Status != engine.StatusPlanned || s.Effect == engine.Reads {
				continue
			}
			i := slices.IndexFunc(steps, func(known *outlinedStep) bool { return known.id == s.ID })
			if i < 0 {
				i = len(steps)
				steps = append(steps, &outlinedStep{id: s.ID, verb: s.Verb, object: s.Object})
			}
			steps[i].changes += len(s.Changes)
			steps[i].hosts++
		}
	}
	var parts []string
	for _, s := range steps {
		what := "make " + display.Count(s.changes, "change")
		if s.verb != "" && s.object != "" {
			what = s.verb + " " + display.Count(s.changes, s.object)
		}
		parts = append(parts, fmt.Sprintf("%s on %s (step %s)", what, display.Count(s.hosts, "host"), s.id))
	}
	if undecided != nil {
		parts = append(parts, "perhaps more (steps "+strings.Join(undecided, ", ")+")")
	}
	return strings.Join(parts, ", ")
}
