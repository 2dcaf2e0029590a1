package engine

import (
	"slices"

	"certbook/schema"
)

// addPlay compiles a play, and adds it to the plan.
func (b *builder) addPlay(play schema.Play) {
	b.readVars = map[string]bool{}
	b.readVarsByPlay[play.Name.Value] = b.readVars
	clear(b.scopes) // What was compiled for the previous play refers to that play's variables.
	clear(b.expressions)

	planned := PlannedPlay{Name: play.Name.Value, Group: play.Hosts.String(), OnFailure: play.OnFailure, vars: b.plan.Hosts}
	if len(play.Vars) > 0 {
		planned.vars = b.hostsWithVariables(play.Vars)
	}
	b.memo = b.findMemo()

	hosts := b.hostsOfPlay(play)
	b.checkHostOrder(play, hosts)
	if b.selected != nil {
		planned.excluded = slices.DeleteFunc(slices.Clone(hosts), func(name string) bool { return b.selected[name] })
		hosts = slices.DeleteFunc(hosts, func(name string) bool { return !b.selected[name] })
	}
	for _, name := range hosts {
		b.reportRefusedSettings(name)
	}
	planned.Batches = play.Serial.Batches(hosts)
	planned.isDivisible = mayDivide(play)
	planned.maxFailures = b.maxFailures(play, planned.continues(), len(hosts))
	planned.Steps = b.compileSteps(play.Steps, planned)
	planned.Finally = b.compileSteps(play.Finally, planned)
	b.checkPostponingComesFirst(planned.Steps)
	b.checkFinally(planned.Finally)
	if len(play.Places) > 0 {
		place := play.Places[0] // A place for the whole run is the only one of its play.
		planned.place = place.Name
		planned.runsLast = place.IsForWholeRun() && place.RunsAfterFailure()
	}
	b.plan.Plays = append(b.plan.Plays, planned)
}

// hostsOfPlay returns the hosts that a play selects, without regard to --limit.
func (b *builder) hostsOfPlay(play schema.Play) []string {
	if play.MayBeEmpty { // The inventory does not even need to have the groups that such a play names.
		var ignored schema.Diagnostics
		return b.Inventory.Select(play.Hosts, &ignored)
	}
	errsBefore := b.errs.Len()
	hosts := b.Inventory.Select(play.Hosts, &b.errs)
	if len(hosts) == 0 && b.errs.Len() == errsBefore {
		b.errs.Add(play.Hosts[0].Pos, "play %q has no hosts: %s is empty in inventory %s",
			play.Name.Value, play.Hosts, b.Inventory.Source.Name)
	}
	return hosts
}

// reportRefusedSettings reports the settings of a host in the inventory that Certbook cannot follow. They
// only become errors when a run would connect to that host.
func (b *builder) reportRefusedSettings(host string) {
	refused := b.Inventory.Hosts[host].Refused
	b.errs.Append(&refused)
}

// maxFailures returns how many of the hosts of a play may fail before the run ends.
func (b *builder) maxFailures(play schema.Play, continues bool, hosts int) int {
	switch {
	case play.MaxFailures != nil && !continues:
		b.errs.Add(play.MaxFailures.Pos, "max_failures: with on_failure: %s the run ends after the first failure; "+
			"to continue on the other hosts, use isolate or continue", play.OnFailure)
	case play.MaxFailures != nil:
		return play.MaxFailures.Of(hosts)
	case continues:
		return hosts
	}
	return 0
}

// checkFinally reports steps that cannot work in finally.
func (b *builder) checkFinally(steps []PlannedStep) {
	for _, step := range steps {
		if step.Once {
			b.errs.Add(step.pos, "step %q: once is not possible in finally, which runs at the end of each batch; "+
				"put the step into a play of its own", step.ID)
		}
		if step.spec.Postpones {
			b.errs.Add(step.pos, "step %q (%s) has no effect in finally, because the other steps of the play have run then",
				step.ID, step.Action)
		}
	}
}
