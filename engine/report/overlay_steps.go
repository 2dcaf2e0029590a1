package report

import (
	"cmp"
	"slices"
	"strings"

	"certbook/engine"
)

// overlayLines names each step of an overlay that has changed something, with its hosts. Nothing else in a summary
// tells what such a step is for. After a failure, the lines also say which of these changes are still in place.
func overlayLines(rep *engine.Report, s Style) (list []Line) {
	var done, left stepsWithHosts
	for _, host := range rep.Order {
		outcome := rep.Outcome
		if rep.Hosts[host].Outcome == engine.OutcomeReverted { // Then all hooks were undone there, or were harmless.
			outcome = engine.OutcomeReverted
		}
		isOpen := mayHaveLeftChanges(outcome, rep.Steps[host])
		for _, step := range rep.Steps[host] {
			if !step.FromOverlay || step.Effect == engine.Reads { // A harmless command, such as a drain, counts too.
				continue
			}
			mayHaveChanged := step.Status == engine.StatusChanged || step.Status == engine.StatusFailed
			hostHasFinished := rep.Hosts[host].Outcome == engine.OutcomeOK || hasFinishedPlay(rep, host, step.Play)
			switch {
			case isOpen && mayHaveChanged && !step.Finally && !step.Gate && !hostHasFinished:
				left.add(step, host)
			case step.Status == engine.StatusChanged:
				done.add(step, host)
			}
		}
	}
	if len(done) > 0 {
		list = append(list, Line{s.Say("hooks"), done.text(s)})
	}
	if len(left) > 0 {
		list = append(list, Line{s.Say("not undone"), left.text(s)})
	}
	return list
}

// hasFinishedPlay reports whether a host has gone on to a later play, or a later batch has begun after its success.
func hasFinishedPlay(rep *engine.Report, host, play string) bool {
	hasBegun := func(host, play string) bool {
		return slices.ContainsFunc(rep.Steps[host], func(step *engine.StepReport) bool { return step.Play == play })
	}
	i := slices.IndexFunc(rep.Plays, func(p engine.PlayReport) bool { return p.Name == play })
	if i < 0 {
		return false
	}
	if slices.ContainsFunc(rep.Plays[i+1:], func(later engine.PlayReport) bool { return hasBegun(host, later.Name) }) {
		return true
	}
	batches := rep.Plays[i].Batches
	own := slices.IndexFunc(batches, func(batch []string) bool { return slices.Contains(batch, host) })
	laterHosts := slices.Concat(batches[own+1:]...)
	hasMovedOn := slices.ContainsFunc(laterHosts, func(h string) bool { return hasBegun(h, play) })
	return rep.Hosts[host].Err == nil && hasMovedOn
}

// mayHaveLeftChanges reports whether what overlays have done on a host may still be in place after a failure.
// An overlay cleans up with steps that always run at the end. If it has none, the outcome of the run decides.
func mayHaveLeftChanges(outcome engine.Outcome, steps []*engine.StepReport) bool {
	hasCleanup := func(status engine.Status) bool {
		return slices.ContainsFunc(steps, func(step *engine.StepReport) bool {
			return step.FromOverlay && step.Finally && step.Status == status && !step.Tolerated && !step.Gate
		})
	}
	switch {
	case outcome == engine.OutcomeOK:
		return false
	case hasCleanup(engine.StatusFailed):
		return true
	case hasCleanup(engine.StatusChanged):
		return false
	}
	return outcome != engine.OutcomeUnchanged && outcome != engine.OutcomeReverted
}

// stepsWithHosts are steps in the order in which they first ran.
type stepsWithHosts []stepWithHosts

type stepWithHosts struct {
	name  string
	hosts []string
}

func (list *stepsWithHosts) add(step *engine.StepReport, host string) {
	name := cmp.Or(step.Name, step.ID)
	i := slices.IndexFunc(*list, func(other stepWithHosts) bool { return other.name == name })
	if i < 0 {
		i = len(*list)
		*list = append(*list, stepWithHosts{name: name})
	}
	if one := &(*list)[i]; !slices.Contains(one.hosts, host) {
		one.hosts = append(one.hosts, host)
	}
}

func (list stepsWithHosts) text(s Style) string {
	var texts []string
	for _, step := range list {
		texts = append(texts, s.Say("%s on %s", step.name, s.Names(step.hosts, mostNames)))
	}
	return strings.Join(texts, "; ")
}
