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
	mu      sync.Mutex
	budget  language.Budget
	numbers map[variableValue]int
	memos   map[string]*memo
}

// maxMemos limits the memory of a Cache when each inventory comes with other overlays.
const maxMemos = 100

// memo has what was compiled for the same documents, and for hosts with the same types of variables.
type memo struct {
	sources     []*schema.Source // Its key has their addresses, which must not be used again.
	stepIDs     map[string]bool
	arguments   map[string]map[string]schema.Value
	results     map[string]types.Map
	steps       map[string]sharedStep
	expressions map[memoKey]*language.Expression
	effects     map[*language.Expression]effects
}

// memoKey identifies an expression in a memo.
type memoKey struct {
	step string
	expressionKey
}

// effects is what compiling an expression has told the builder.
type effects struct {
	readVars map[string]bool
	warnings []string
}

func newMemo(sources []*schema.Source) *memo {
	return &memo{
		sources:     sources,
		arguments:   map[string]map[string]schema.Value{},
		results:     map[string]types.Map{},
		steps:       map[string]sharedStep{},
		expressions: map[memoKey]*language.Expression{},
		effects:     map[*language.Expression]effects{},
	}
}

// lend gives a builder what all compilations with the cache have in common, until release is called.
func (c *Cache) lend(b *builder) (release func()) {
	c.mu.Lock()
	if c.memos == nil || len(c.memos) > maxMemos {
		c.memos = map[string]*memo{}
		c.numbers = map[variableValue]int{}
	}
	c.budget.Reset()
	b.budget = &c.budget
	b.numbers = c.numbers
	return c.mu.Unlock
}

// findMemo returns the memo for the next play. Its key has all that an expression depends on, except its own host.
func (b *builder) findMemo() *memo {
	if b.Cache == nil {
		return newMemo(nil)
	}
	sources := []*schema.Source{b.Playbook.Source}
	for _, o := range b.Overlays {
		if len(o.Plays)+len(o.Steps)+len(o.Insert) > 0 { // Variables count by their types and values, wherever they are from.
			sources = append(sources, o.Source)
		}
	}
	key := fmt.Sprint(b.Run.Plan, slices.Sorted(maps.Keys(b.secret)), slices.Sorted(maps.Keys(b.signatures)))
	for _, source := range sources {
		key += fmt.Sprintf(" %p", source)
	}
	if b.Cache.memos[key] == nil {
		b.Cache.memos[key] = newMemo(sources)
	}
	return b.Cache.memos[key]
}

// resultTypes returns the types of a step's result.
func (b *builder) resultTypes(s schema.Step, spec Spec) types.Map {
	known, ok := b.memo.results[s.ID.Value]
	if !ok {
		known = resultTypes(s, spec)
		b.memo.results[s.ID.Value] = known
	}
	return known
}

// argumentsWithDefaults returns the arguments of a step as they are written, and the defaults of the others.
func (b *builder) argumentsWithDefaults(s schema.Step, spec Spec) map[string]schema.Value {
	s = b.withoutFormer(s) // It warns in every compilation.
	known, ok := b.memo.arguments[s.ID.Value]
	if !ok {
		known = withDefaults(s, spec)
		b.memo.arguments[s.ID.Value] = known
	}
	return known
}

// rememberExpression keeps an expression for other inventories, unless it may name a host of this one.
func (b *builder) rememberExpression(key memoKey, e *language.Expression, had effects) {
	if b.Cache == nil {
		return
	}
	for name := range e.Members {
		if _, isHost := b.plan.Hosts[name]; isHost && e.Remote {
			return
		}
	}
	b.memo.expressions[key] = e
	b.memo.effects[e] = had
}

// rememberStep keeps a step for other inventories, if all its expressions are kept.
func (b *builder) rememberStep(id string, step sharedStep) {
	for _, e := range step.bound.expressions() {
		if _, kept := b.memo.effects[e]; !kept {
			return
		}
	}
	b.memo.steps[id] = step
}

// recallStep returns the step of an earlier compilation, if it fits a host.
func (b *builder) recallStep(id string, host PlannedHost) sharedStep {
	step := b.memo.steps[id]
	if !b.fits(step, host) {
		return sharedStep{}
	}
	for _, e := range step.bound.expressions() {
		b.noteUse(e, b.memo.effects[e])
	}
	return step
}
