package documents

import (
	"slices"
	"sync"

	"certbook/actions"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// A guard is a step with which a site keeps a run from changing its hosts. One that stands next to a step of renew
// has no effect on other playbooks, and nobody would notice that before the day on which it matters.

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

// guards returns the guards that the user's overlays insert, except those that an overlay disables.
func (l *Loaded) guards() (guards []schema.Step) {
	for _, overlay := range l.written {
		for _, in := range overlay.Insert {
			guards = append(guards, insertedBy(in)...)
		}
		for _, patch := range overlay.Steps {
			guards = slices.DeleteFunc(guards, func(step schema.Step) bool { return patch.Off.To != nil && step.ID.Value == patch.ID.Value })
		}
	}
	return slices.DeleteFunc(guards, func(step schema.Step) bool { return !isGuard(step) || step.Off != "" })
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

// UnplacedGuards returns the ids of the guards for which the playbook has neither the step nor the place that their
// overlay names. check and prune do not change the cluster, and need none.
func (l *Loaded) UnplacedGuards() (ids []schema.Text) {
	if slices.Contains([]string{"check", "prune"}, l.BasedOn()) {
		return nil
	}
	book := withFitting(l.Playbook, slices.Concat(l.site, l.overlays))
	placed := book.Steps()
	for _, atPlace := range book.Placed {
		if book.HasPlace(atPlace.At.Value) {
			placed = append(placed, atPlace.Steps...)
		}
	}
	for _, guard := range l.guards() {
		if !slices.ContainsFunc(placed, func(step schema.Step) bool { return step.ID == guard.ID }) {
			ids = append(ids, guard.ID)
		}
	}
	return ids
}

// guardWarnings names the guards that do not hold for the playbook. Those that restore or extend CAs end with the steps
// of renew, so a guard next to such a step only comes when the CAs have been written.
func (l *Loaded) guardWarnings() (warnings []string) {
	guards := l.guards()
	if len(guards) == 0 {
		return nil
	}
	const fix = "at: before_run"
	name := l.Playbook.Name.Value
	for _, id := range l.UnplacedGuards() {
		warnings = append(warnings, display.Message("%s: %s runs without the step %s; for a step to guard every playbook, insert it with %q", id.Pos, name, id.Value, fix))
	}
	hasWrittenCAs := false
	for _, step := range withFitting(l.Playbook, slices.Concat(l.site, l.overlays)).Steps() {
		hasWrittenCAs = hasWrittenCAs || step.Action.Value == "install-cas"
		isOfSite := slices.ContainsFunc(guards, func(guard schema.Step) bool { return guard.ID == step.ID })
		if hasWrittenCAs && isOfSite && step.Action.Value != "assert" { // An assertion may be meant to check the result.
			warnings = append(warnings, display.Message("%s: %s writes CAs before the step %s; for a step to guard every playbook, insert it with %q", step.ID.Pos, name, step.ID.Value, fix))
		}
	}
	return warnings
}
