package engine

import (
	"maps"
	"slices"
	"strings"

	"certbook/engine/internal/doubts"
	"certbook/schema"
	"certbook/schema/display"

	"github.com/expr-lang/expr/types"
)

// This file warns of what is valid in the user's documents, but can hardly be meant. Package doubts judges the steps.

// isShipped reports whether a position is in a document that is a part of the program.
func isShipped(pos schema.Pos) bool {
	return pos.Source == nil || strings.HasPrefix(pos.Source.Name, "<")
}

// isOwn reports whether the user has written something, and has not just copied it with a shipped playbook.
func (b *builder) isOwn(pos schema.Pos) bool {
	isCopied := pos.Source == b.Playbook.Source && b.Playbook.BasedOn.Value != ""
	return !isShipped(pos) && !isCopied
}

func (b *builder) warnOfDoubts() {
	if !b.errs.Empty() {
		return
	}
	hostType, _ := b.allHostsType[types.Extra].(types.Map) // It is missing if no step has a host.
	checker := doubts.Checker{
		HostType:  hostType,
		Inventory: b.Inventory,
		Declared:  b.Playbook.Vars,
		Written:   b.assignments,
		Steps:     map[string]schema.Step{},
		Values:    b.publicValuesOf,
		Ignores:   isShipped,
		Warn:      b.warn,
	}
	for step := range b.plan.allSteps {
		checker.Steps[step.ID] = step.written
	}
	for step := range b.plan.allSteps {
		if step.Off == "" {
			checker.Step(step.written, schema.Fields(step.spec.Arguments()))
		}
	}
	for _, play := range b.playbook.Plays {
		checker.Play(play)
	}
	b.checkStepsAfterWrites(checker)
	checker.Groups()
	for name := range b.allReadVars() {
		checker.Variable(name)
	}
}

// checkStepsAfterWrites checks the steps that may follow a change of files on one of their hosts. It leaves out those
// in finally, which run after a rollback.
func (b *builder) checkStepsAfterWrites(checker doubts.Checker) {
	hasNewFiles := map[string]bool{}
	for _, play := range b.plan.Plays {
		hosts := play.Hosts()
		isAfterWrite := slices.ContainsFunc(hosts, func(host string) bool { return hasNewFiles[host] })
		writes := false
		for _, step := range play.Steps {
			if step.Off != "" {
				continue
			}
			if isAfterWrite || writes {
				checker.AfterWrite(step.written)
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

// warnOfHostOrder warns if the hosts of a play take turns in another order than that of its list.
func (b *builder) warnOfHostOrder(play schema.Play, batches [][]string) {
	if len(play.Hosts) < 2 || !b.isOwn(play.Hosts[0].Pos) {
		return
	}
	rank := map[string]int{} // by host: the index of the first name in the list that selects it
	for i, name := range slices.Backward(play.Hosts) {
		members, _ := b.Inventory.Members(name.Value)
		for _, host := range members {
			rank[host] = i
		}
	}
	byRank := func(a, b string) int { return rank[a] - rank[b] }
	for i := 1; i < len(batches); i++ {
		earlier, later := slices.MaxFunc(batches[i-1], byRank), slices.MinFunc(batches[i], byRank)
		if rank[earlier] > rank[later] {
			b.warn(display.Message("%s: %s comes before %s, because hosts run in the order of their names; for another order, write several plays",
				play.Hosts[0].Pos, earlier, later))
			return
		}
	}
}
