package engine

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"certbook/engine/language"
	"certbook/schema"

	"github.com/expr-lang/expr/types"
)

// Cache speeds up checking one playbook with many inventories, such as those of a fleet. It keeps the expressions
// and steps that had no errors, so a compilation with a Cache finds the same errors as one without.
//
// All its compilations must have the same actions. They gain from it if they also share the parsed playbook and
// overlays. Their plans may be read, but must not be run, because they share one budget for loops.
//
// The zero value is empty. Compilations with the same Cache take turns.
type Cache struct {
	mu    sync.Mutex
	memos map[string]*memo // by the key that findMemo builds

	// Cached expressions point to the budget, and cached steps contain value IDs. So all compilations must
	// use the same ones.
	budget   language.Budget
	valueIDs map[variableValue]int
}

// maxMemos limits the memory of a Cache when each inventory comes with other overlays.
const maxMemos = 100

// memo has what was compiled from the same playbook and overlays, for hosts with the same signatures.
// Without a Cache, each play gets a new one.
type memo struct {
	// sources keeps the documents from being garbage collected. The key of the memo contains their addresses,
	// so no other document may get one of those.
	sources []*schema.Source

	stepIDs     map[string]bool                    // the IDs of all steps
	arguments   map[string]map[string]schema.Value // by step ID, with defaults
	results     map[string]types.Map               // by step ID
	steps       map[string]sharedStep              // by step ID
	expressions map[memoKey]*language.Expression
	usages      map[*language.Expression]expressionUsage
}

// memoKey identifies an expression in a memo. It needs the step, because a file of steps may be included twice.
type memoKey struct {
	step string
	expressionKey
}

func newMemo(sources []*schema.Source) *memo {
	return &memo{
		sources:     sources,
		arguments:   map[string]map[string]schema.Value{},
		results:     map[string]types.Map{},
		steps:       map[string]sharedStep{},
		expressions: map[memoKey]*language.Expression{},
		usages:      map[*language.Expression]expressionUsage{},
	}
}

// lend locks the cache for one compilation, until release is called.
func (c *Cache) lend(b *builder) (release func()) {
	c.mu.Lock()
	if c.memos == nil || len(c.memos) > maxMemos {
		c.memos = map[string]*memo{}
		c.valueIDs = map[variableValue]int{}
	}
	c.budget.Reset()
	b.budget = &c.budget
	b.valueIDs = c.valueIDs
	return c.mu.Unlock
}

// findMemo returns the memo for the next play. Its key has everything that compiling an expression depends on,
// except the expression's own host.
func (b *builder) findMemo() *memo {
	if b.Cache == nil {
		return newMemo(nil)
	}
	sources := []*schema.Source{b.Playbook.Source}
	for _, overlay := range b.Overlays {
		// An overlay that only sets variables is left out, because signatures and value IDs already cover these.
		changesSteps := len(overlay.Plays)+len(overlay.Steps)+len(overlay.Insert) > 0
		if changesSteps {
			sources = append(sources, overlay.Source)
		}
	}
	key := fmt.Sprint(b.Run.Plan, slices.Sorted(maps.Keys(b.secretVars)), slices.Sorted(maps.Keys(b.hostBySignature)))
	for _, source := range sources {
		key += fmt.Sprintf(" %p", source)
	}
	if b.Cache.memos[key] == nil {
		b.Cache.memos[key] = newMemo(sources)
	}
	return b.Cache.memos[key]
}

// cacheExpression keeps an expression for other inventories. It does not keep one that may name a host, as in
// hosts.m1, because that is an error in an inventory without this host. The same holds for groups.
func (b *builder) cacheExpression(key memoKey, e *language.Expression, usage expressionUsage) {
	if b.Cache == nil || e.ReadsGroups() {
		return
	}
	for name := range e.Members {
		if _, isHost := b.plan.Hosts[name]; isHost && e.Remote {
			return
		}
	}
	b.memo.expressions[key] = e
	b.memo.usages[e] = usage
}

// cacheStep keeps a step for other inventories, if all its expressions are kept.
func (b *builder) cacheStep(id string, step sharedStep) {
	for _, e := range step.bound.expressions() {
		if _, isCached := b.memo.usages[e]; !isCached {
			return
		}
	}
	b.memo.steps[id] = step
}

// cachedStep returns the step from an earlier compilation, if a host can share it.
func (b *builder) cachedStep(id string, host PlannedHost) (step sharedStep, ok bool) {
	step, isCached := b.memo.steps[id]
	if !isCached || !b.canShare(step, host) {
		return sharedStep{}, false
	}
	for _, e := range step.bound.expressions() {
		b.recordUsage(e, b.memo.usages[e])
	}
	return step, true
}
