package documents

import (
	"maps"
	"slices"
	"sync"

	"certbook/actions"
	"certbook/engine"
	"certbook/internal/procedure"
	"certbook/internal/reads"
	"certbook/schema"
)

// This file describes the site's gates and hooks, so that a later run can notice that it lacks them.

// SiteFiles returns the site's copy of a built-in playbook and its overlays, with the steps that they add.
func (l *Loaded) SiteFiles() (files []procedure.File) {
	plan := sync.OnceValue(func() *engine.Plan { // Only the conditions that read variables need it.
		compiled, _ := l.Compile(l.Actions(actions.Context{}), NewDryRun()) // The run reports the errors.
		return compiled
	})
	if l.isCopy() {
		steps := l.describeSteps(l.addedToCopy(), "", plan)
		files = append(files, procedure.File{Path: procedure.Absolute(l.Playbook.Source.Name), Name: l.Playbook.Name.Value, Steps: steps})
	}
	for _, overlay := range l.written {
		file := procedure.File{Path: procedure.Absolute(overlay.Source.Name), Name: overlay.Name.Value}
		if l.isOfInventory(overlay) {
			file.Inventory = procedure.Absolute(l.Inventory.Source.Name)
		}
		file.ByFleet = slices.Contains(l.request.SiteOverlays, overlay.Source.Name)
		for _, in := range overlay.Insert {
			hookPoint := ""
			if in.At != nil {
				hookPoint = in.At.Value
			}
			file.Steps = append(file.Steps, l.describeSteps(insertedBy(in), hookPoint, plan)...)
		}
		files = append(files, file)
	}
	return files
}

func insertedBy(in schema.Insertion) []schema.Step {
	return slices.Concat(in.Steps, (&schema.Playbook{Plays: in.Plays}).Steps())
}

func (l *Loaded) describeSteps(steps []schema.Step, hookPoint string, plan func() *engine.Plan) (described []procedure.Step) {
	for _, step := range steps {
		inCondition := reads.Of(step, reads.When).FieldsOf("vars")
		isThisStep := func(planned engine.HostStep) bool { return planned.Written.Action.Pos == step.Action.Pos }
		mayBeOff := len(inCondition) > 0 && plan() != nil
		described = append(described, procedure.Step{
			ID: step.ID.Value, Action: step.Action.Value, At: hookPoint,
			IsOff:    mayBeOff && !slices.ContainsFunc(plan().StepsOf(step.Action.Value), isThisStep),
			Switches: slices.Sorted(maps.Keys(usedBy(inCondition, l.set))),
		})
	}
	return described
}

// SetForGates returns the assignments of --set that the site's gates read. A gate may read one through another variable,
// or through an earlier step, such as the lookup of a ticket.
func (l *Loaded) SetForGates() []string {
	steps, variables := l.addedToCopy(), map[string]schema.Value{}
	if l.BasedOn() == "" {
		steps = l.Playbook.Steps()
	}
	for name, declared := range l.Playbook.Vars {
		variables[name] = declared.Default
	}
	for _, overlay := range l.written {
		maps.Copy(variables, overlay.Vars)
		for _, in := range overlay.Insert {
			steps = append(steps, insertedBy(in)...)
		}
	}
	maps.DeleteFunc(variables, func(_ string, value schema.Value) bool { return value.Node == nil })

	var readByGates []string
	isRead := map[string]bool{}
	for _, step := range slices.Backward(steps) {
		if isGuard(step) || isRead[step.ID.Value] {
			names := reads.Of(step, reads.When|reads.With|reads.Each)
			readByGates = append(readByGates, names.FieldsOf("vars")...)
			for _, id := range names.FieldsOf("steps") {
				isRead[id] = true
			}
		}
	}
	used := usedBy(readByGates, lastWins(variables, l.set))
	isUnused := func(assignment string) bool { return used[procedure.NameIn(assignment)].Node == nil }
	return slices.DeleteFunc(slices.Clone(l.request.Set), isUnused)
}

func (l *Loaded) isOfInventory(overlay *schema.Overlay) bool {
	return slices.ContainsFunc(l.Inventory.Overlays, func(named schema.Text) bool { return sameFile(named.Path(), overlay.Source.Name) })
}
