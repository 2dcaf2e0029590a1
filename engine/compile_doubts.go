package engine

import (
	"maps"
	"slices"
	"strings"

	"certbook/engine/internal/doubts"
	"certbook/schema"

	"github.com/expr-lang/expr/types"
)

// This file reports what is valid in the user's documents, but can hardly be meant. Package doubts judges the steps.

// isShipped reports whether a position is in a document that is a part of the program.
func isShipped(pos schema.Pos) bool {
	return pos.Source == nil || strings.HasPrefix(pos.Source.Name, "<")
}

// isOwn reports whether the user has written something, and has not just copied it with a shipped playbook.
func (b *builder) isOwn(pos schema.Pos) bool {
	isCopied := pos.Source == b.Playbook.Source && b.Playbook.BasedOn.Value != ""
	return !isShipped(pos) && !isCopied
}

// checkDoubts refuses the slips in the enabled steps and in the variables that they read, and warns of other doubts.
func (b *builder) checkDoubts() {
	var found []schema.Diagnostic
	hostType, _ := b.allHostsType[types.Extra].(types.Map) // It is missing if no step has a host.
	checker := doubts.Checker{
		HostType:  hostType,
		Inventory: b.Inventory,
		Declared:  b.Playbook.Vars,
		Written:   b.assignmentsWithoutPasswords(),
		Steps:     map[string]schema.Step{},
		Values:    b.publicValuesOf,
		Ignores:   isShipped,
		Report:    func(doubt schema.Diagnostic) { found = append(found, doubt) },
	}
	for step := range b.plan.allSteps {
		checker.Steps[step.ID] = step.written
	}
	for step := range b.plan.allSteps {
		if step.Off != "" {
			continue
		}
		decidesGate := step.spec.Postpones || step.spec.IsGate != nil || step.isLookup // Every assertion counts here.
		checker.Step(step.written, schema.Fields(step.spec.Arguments()), decidesGate)
		for _, bound := range step.bounds() {
			checker.Commands(step.written, bound.commands)
		}
	}
	for _, play := range b.playbook.Plays {
		checker.Play(play)
	}
	b.checkRestarts(checker)
	checker.Groups()
	for name := range b.allReadVars() {
		checker.Variable(name)
	}
	b.reportDoubts(found)
}

// assignmentsWithoutPasswords leaves out the values whose braces are all in a password. Those are no slip, and an error
// would quote them.
func (b *builder) assignmentsWithoutPasswords() map[string][]schema.Value {
	isPassword := func(value schema.Value) bool {
		if value.Node == nil {
			return false
		}
		shown, _ := b.plan.secrets.HideKnown(value.Node.Value)
		return shown != value.Node.Value && !strings.ContainsAny(shown, "{$")
	}
	public := map[string][]schema.Value{}
	for name, values := range b.assignments {
		public[name] = slices.DeleteFunc(slices.Clone(values), isPassword)
	}
	return public
}

// reportDoubts reports each doubt once. One in a variable is a slip if it is one for any step that reads it.
func (b *builder) reportDoubts(found []schema.Diagnostic) {
	type identity struct {
		at      schema.Pos
		message string
	}
	isRefused := map[identity]bool{}
	for _, doubt := range found {
		if id := (identity{doubt.Pos, doubt.Message}); !doubt.Minor && !isRefused[id] {
			isRefused[id] = true
			b.refuseNewRun(&doubt)
		}
	}
	for _, doubt := range found {
		if !isRefused[identity{doubt.Pos, doubt.Message}] {
			doubt.Hint = "" // It is only for a slip.
			b.warn(doubt.Line())
		}
	}
}

// checkRestarts checks the commands that restart services, and tells whether they may follow a change of files on one of
// their hosts. It leaves out those in finally, which run after a rollback.
func (b *builder) checkRestarts(checker doubts.Checker) {
	hasNewFiles := map[string]bool{}
	for _, play := range b.plan.Plays {
		hosts := play.Hosts()
		isAfterWrite := slices.ContainsFunc(hosts, func(host string) bool { return hasNewFiles[host] })
		writes := false
		for _, step := range play.Steps {
			if step.Off != "" {
				continue
			}
			for _, bound := range step.bounds() {
				checker.Restart(step.written, bound.commands, isAfterWrite || writes)
			}
			writes = writes || step.savesFiles()
		}
		for _, host := range hosts {
			hasNewFiles[host] = hasNewFiles[host] || writes
		}
	}
}

// publicValuesOf returns the different values that a variable has in any play and on any host, unless it is secret.
func (b *builder) publicValuesOf(name string) []any {
	if b.secretVars[name] {
		return nil
	}
	byID := map[int]any{}
	for _, play := range b.plan.Plays {
		for _, host := range play.vars {
			if value, has := host.Vars[name]; has {
				byID[host.valueIDs[name]] = value
			}
		}
	}
	return slices.Collect(maps.Values(byID))
}
