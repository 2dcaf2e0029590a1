package engine

import (
	"reflect"
	"slices"

	"certbook/engine/language"
)

// sharedStep is a step that was checked for one host. Another host needs no check of its own if all expressions
// that are evaluated before the run have the same values there.
type sharedStep struct {
	bound *boundStep
	host  PlannedHost
	reads []string // the variables that these expressions read
}

// evaluated is an expression with its value.
type evaluated struct {
	expression *language.Expression
	value      any
}

// share returns a step that other hosts may share. ok is false if each host needs its own check.
func share(bound *boundStep, host PlannedHost) (step sharedStep, ok bool) {
	step = sharedStep{bound: bound, host: host}
	for _, e := range bound.expressions() {
		if e.Secret != "" || len(e.Unknown) > 0 {
			return step, false
		}
		if e.Static() {
			step.reads = append(step.reads, e.Vars...)
		}
	}
	for _, e := range bound.exprs {
		recorded := slices.ContainsFunc(bound.hostValues, func(v evaluated) bool { return v.expression.Text == e.Text })
		if e.Static() && e.PerHost() && !recorded {
			return step, false
		}
	}
	return step, true
}

// fits reports whether checking the step for a host would have the same result.
func (b *builder) fits(step sharedStep, host PlannedHost) bool {
	if step.bound == nil || !host.like(step.host, step.reads) {
		return false
	}
	// The value of a condition does not matter before the run, but an error does.
	if when := step.bound.when; when != nil && when.Static() && when.PerHost() {
		if _, err := b.budget.Evaluate(when, b.values(host)); err != nil {
			return false
		}
	}
	for _, want := range step.bound.hostValues {
		value, err := b.budget.Evaluate(want.expression, b.values(host))
		if err != nil || !reflect.DeepEqual(value, want.value) {
			return false
		}
	}
	return true
}
