package engine

import (
	"maps"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/display"
)

// This file refuses the slips by which a document would lose something that its author has written.

// checkSlips reports what parsing has found in the documents and in the values of --set.
func (b *builder) checkSlips() {
	sources := b.documents(b.playbook)
	for _, name := range slices.Sorted(maps.Keys(b.Set)) {
		if source := b.Set[name].Source; source != nil && !slices.Contains(sources, source) {
			sources = append(sources, source)
		}
	}
	for _, source := range sources {
		for _, slip := range source.Slips() {
			b.reportSlip(&slip)
		}
	}
}

func (b *builder) reportSlip(slip *schema.Diagnostic) {
	if slip.Minor || b.hasBegun() {
		b.warn(slip.Line())
		return
	}
	b.errs.Add(slip.Pos, "%s", slip.Message).Hint = slip.Hint
}

// hasBegun reports whether the plan is for a run that resumes or undoes another one.
func (b *builder) hasBegun() bool { return b.AcceptSlips || b.Run.Operation != "" }

// mustStart reports whether the plan is for a repair, a resume or a rollback. To refuse such a run would leave a
// cluster down or half done.
func (b *builder) mustStart() bool { return b.IsRepair || b.hasBegun() }

// refuseNewRun reports a mistake in steps that could run all the same. It is an error, unless the run must start.
func (b *builder) refuseNewRun(mistake *schema.Diagnostic) {
	if b.mustStart() {
		b.warn(mistake.Line())
		return
	}
	b.errs.Add(mistake.Pos, "%s", mistake.Message).Hint = mistake.Hint
}

// checkEmptyArguments looks at the arguments without a value, which the action never sees. YAML makes one of
// {names:apiserver}, and of the end of {text: a, b}.
func (b *builder) checkEmptyArguments(step schema.Step, spec Spec) {
	for name, value := range step.With {
		if value.Node == nil || !value.IsNull() {
			continue
		}
		fields := schema.Fields(spec.Arguments())
		i := slices.IndexFunc(fields, func(f schema.Field) bool { return f.Name == strings.TrimSuffix(name, ":") }) // {names:} keeps its colon.
		isWrittenNull := value.Node.Value != ""
		isRefused := spec.Postpones && name == "open" // Package doubts judges the hours of a maintenance window.
		switch {
		case i < 0:
			var decoder schema.Decoder
			decoder.Arguments(map[string]schema.Value{name: value}, schema.Pos{}, argumentsOf(spec.New(Workspace{})))
			decoder.Each(func(problem *schema.Diagnostic) {
				if problem.Pos == value.Pos() { // The decoder also misses the arguments that it was not given.
					b.reportSlip(problem)
				}
			})
		case !isWrittenNull && !isRefused:
			b.warn(display.Message("%s: %s has no value, so it has its default; give it a value, or write null", value.Pos(), fields[i].Name))
		}
	}
}
