package engine

import (
	"maps"
	"slices"

	"certbook/schema"
)

// warn adds a warning to the plan, once.
func (b *builder) warn(text string) {
	if !slices.Contains(b.plan.Warnings, text) {
		b.plan.Warnings = append(b.plan.Warnings, text)
	}
}

// withoutFormer returns a step without the arguments that only a release had.
func (b *builder) withoutFormer(s schema.Step) schema.Step {
	for name, f := range schema.FormerNames(schema.ArgumentName, s.Action.Value) {
		v, given := s.With[name]
		if !given {
			continue
		}
		b.warn(f.Warning(v.Pos()))
		for _, use := range variableUse.FindAllStringSubmatch(v.Node.Value, -1) {
			b.readVars[use[1]] = true // or it would be an error to set it
		}
		s.With = maps.Clone(s.With)
		delete(s.With, name)
	}
	return s
}

// formerVariable reports whether a variable that nothing reads is one that a release had, and warns of it.
func (b *builder) formerVariable(name string, v schema.Value) bool {
	f, former := schema.FormerNames(schema.VariableName, b.plan.Name)[name]
	if former {
		b.warn(f.Warning(v.Pos()))
	}
	return former
}
