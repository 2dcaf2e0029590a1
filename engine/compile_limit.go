package engine

import (
	"maps"
	"slices"
	"strings"

	"certbook/engine/language"
	"certbook/schema"
)

// --limit must not weaken a safety check over a group of hosts. Suppose that a step compares what an earlier step
// has found on all masters. If that earlier step is read-only, it also runs on the masters that --limit excludes.
// Nothing else is done there. This file finds such steps, and run_excluded_hosts.go runs them.

// applyLimit finds the hosts that --limit selects, and marks the others as excluded.
func (b *builder) applyLimit() {
	if b.Limit == nil {
		return
	}
	errsBefore := b.errs.Len()
	b.selected = map[string]bool{}
	for _, name := range b.Inventory.Select(b.Limit, &b.errs) {
		b.selected[name] = true
	}
	if len(b.selected) == 0 && b.errs.Len() == errsBefore {
		b.errs.Add(schema.Pos{}, "--limit %s matches no host", b.Limit)
	}
	for name, host := range b.plan.Hosts {
		host.excluded = !b.selected[name]
		b.plan.Hosts[name] = host
	}
}

// bindExcludedHosts binds the steps that must also run on excluded hosts to these hosts.
func (b *builder) bindExcludedHosts() {
	if b.Limit == nil {
		return
	}
	excludedByName := b.hostsExcludedByName()
	for i := range b.plan.Plays {
		b.plan.Plays[i].excludedByName = excludedByName
	}
	// A step that runs on excluded hosts may need the results of further steps there.
	for foundMore := true; foundMore; {
		foundMore = b.bindNeededSteps()
	}
	runsOnExcluded := func(step PlannedStep) bool { return step.readBy != "" }
	for i := range b.plan.Plays {
		if play := &b.plan.Plays[i]; !slices.ContainsFunc(play.Steps, runsOnExcluded) {
			play.excluded = nil
		}
	}
}

// hostsExcludedByName returns the hosts that --limit excludes with "!". In this way the user confirms that a run
// may go on if they cannot be reached.
func (b *builder) hostsExcludedByName() map[string]bool {
	hosts := map[string]bool{}
	for _, pattern := range b.Limit {
		if name, isNegated := strings.CutPrefix(pattern.Value, "!"); isNegated {
			members, _ := b.Inventory.Members(name)
			for _, host := range members {
				hosts[host] = true
			}
		}
	}
	return hosts
}

// bindNeededSteps binds the read-only steps whose results are needed from excluded hosts, unless they are already
// bound there. It reports whether it has found any.
func (b *builder) bindNeededSteps() (found bool) {
	readers := b.readersOfExcludedHosts()
	for i := range b.plan.Plays {
		play := &b.plan.Plays[i]
		for j := range play.Steps {
			step := &play.Steps[j]
			isNewlyNeeded := readers[step.ID] != "" && step.readBy == ""
			if isNewlyNeeded && step.Off == "" && b.mayRunOnExcludedHosts(play, step) {
				step.readBy = readers[step.ID]
				b.bindToExcludedHosts(play, step)
				found = true
			}
		}
	}
	return found
}

// readersOfExcludedHosts maps the ID of each step whose result is needed from excluded hosts to that of the first
// step that needs it.
func (b *builder) readersOfExcludedHosts() map[string]string {
	readers := map[string]string{}
	for reader := range b.plan.allSteps {
		for _, bound := range reader.bounds() {
			for _, e := range bound.expressions() {
				for _, id := range b.stepsReadOnExcludedHosts(reader, e) {
					if id != reader.ID && readers[id] == "" {
						readers[id] = reader.ID
					}
				}
			}
		}
	}
	return readers
}

// stepsReadOnExcludedHosts returns the IDs of the steps whose results on an excluded host an expression may read.
func (b *builder) stepsReadOnExcludedHosts(reader *PlannedStep, e *language.Expression) []string {
	switch {
	case e.AnyRemoteStep:
		return slices.Collect(maps.Keys(b.specs))
	case reader.readBy != "": // The reader itself runs on excluded hosts.
		return slices.Concat(e.RemoteSteps, e.Steps)
	}
	return e.RemoteSteps
}

// mayRunOnExcludedHosts reports whether a step only reads, takes no lock, and runs on every host of its play.
func (b *builder) mayRunOnExcludedHosts(play *PlannedPlay, step *PlannedStep) bool {
	if step.takesLock() || step.Once {
		return false
	}
	allHostsAreExcluded := len(play.Batches) == 0 && len(play.excluded) > 0
	if allHostsAreExcluded { // The effect of a step depends on its arguments, so a copy is bound to find it out.
		step = step.unbound()
		b.bind(step, b.writtenStep(step.ID), play.vars[play.excluded[0]])
	}
	return !slices.ContainsFunc(step.bounds(), func(bound *boundStep) bool { return bound.effect != Reads })
}

// bindToExcludedHosts binds a step to the excluded hosts of its play. It leaves out hosts with settings that
// Certbook cannot follow, because a connection without those settings might reach a different machine.
func (b *builder) bindToExcludedHosts(play *PlannedPlay, step *PlannedStep) {
	var usable []string
	for _, name := range play.excluded {
		if refused := b.Inventory.Hosts[name].Refused; refused.Empty() {
			usable = append(usable, name)
		} else if !play.excludedByName[name] {
			b.reportRefusedSettings(name)
		}
	}
	play.excluded = usable
	for _, name := range usable {
		b.bind(step, b.writtenStep(step.ID), play.vars[name])
	}
}

// writtenStep returns a step as the documents define it.
func (b *builder) writtenStep(id string) schema.Step {
	return b.allSteps[slices.IndexFunc(b.allSteps, func(step schema.Step) bool { return step.ID.Value == id })]
}

// excludedHosts returns the hosts that the run reads although --limit excludes them.
func (p *Plan) excludedHosts() []string {
	hosts := map[string]bool{}
	for _, play := range p.Plays {
		for _, name := range play.excluded {
			hosts[name] = true
		}
	}
	return slices.Sorted(maps.Keys(hosts))
}
