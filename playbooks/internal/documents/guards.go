package documents

import (
	"slices"
	"sync"

	"certbook/actions"
	"certbook/engine"
	"certbook/schema"
)

// A guard is a step with which a site keeps a run from changing its hosts: a gate, or an assertion.

// builtInActions is only asked which actions are gates.
var builtInActions = sync.OnceValue(func() engine.Registry { return actions.Registry(actions.Context{}) })

func isGuard(step schema.Step) bool {
	spec := builtInActions()[step.Action.Value]
	return (spec.Postpones || spec.IsGate != nil) && !onlyWarns(step)
}

// onlyWarns reports whether a step is an assertion that always holds, and so only gives its warning.
func onlyWarns(step schema.Step) bool {
	that := step.With["that"]
	return step.Action.Value == "assert" && !that.IsNull() && that.Plain() == true
}

// hasNoGates reports whether the playbook is check or prune, which do not change the cluster.
func (l *Loaded) hasNoGates() bool { return l.BasedOn() == "check" || l.BasedOn() == "prune" }

// insertedStep is a step that an overlay of the user inserts, and the item of insert that has it.
type insertedStep struct {
	schema.Step
	item schema.Insertion
}

// insertedSteps returns the steps that the user's overlays insert, whether or not they fit the playbook. They have the
// changes of all overlays, and the disabled ones are left out.
func (l *Loaded) insertedSteps() (steps []insertedStep) {
	collected := &schema.Playbook{}
	var items []schema.Insertion
	for _, overlay := range l.written {
		for _, item := range overlay.Insert {
			items = append(items, item)
			collected.Placed = append(collected.Placed, schema.PlacedSteps{Steps: insertedBy(item)})
		}
		changes := &schema.Overlay{Steps: slices.Clone(overlay.Steps)}
		for i := range changes.Steps {
			changes.Steps[i].Optional = true // It may be for a step of the playbook.
		}
		collected = withFitting(collected, []*schema.Overlay{changes})
	}
	for i, placed := range collected.Placed {
		for _, step := range placed.Steps {
			if step.Off == "" {
				steps = append(steps, insertedStep{step, items[i]})
			}
		}
	}
	return steps
}

// guards returns the guards that the user's overlays insert, except those that an overlay disables.
func (l *Loaded) guards() (guards []schema.Step) {
	for _, step := range l.insertedSteps() {
		if isGuard(step.Step) {
			guards = append(guards, step.Step)
		}
	}
	return guards
}

// Guards returns the ids of all guards of the site.
func (l *Loaded) Guards() (ids []schema.Text) {
	for _, guard := range l.guards() {
		ids = append(ids, guard.ID)
	}
	return ids
}

// GuardsBesideSteps returns the ids of the guards that stand at no hook point of the playbook.
func (l *Loaded) GuardsBesideSteps() (ids []schema.Text) {
	for _, guard := range l.guards() {
		if !hasStep(l.stepsAtPlaces(), guard) {
			ids = append(ids, guard.ID)
		}
	}
	return ids
}
