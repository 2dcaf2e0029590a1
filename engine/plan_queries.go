package engine

import (
	"iter"
	"slices"

	"certbook/engine/language"
	"certbook/schema"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/types"
)

// Reads reports whether an expression of the plan may read a variable.
func (p *Plan) Reads(variable string) bool { return p.readVars[variable] || p.readVars[types.Extra] }

// CanChangeHosts reports whether a step of the plan may change a host.
func (p *Plan) CanChangeHosts() bool {
	for step := range p.allSteps {
		if step.Off == "" && step.changesSomeHost() {
			return true
		}
	}
	return false
}

// HostStep is a step on one host, as far as it is known before the run.
type HostStep struct {
	Host    string
	Written schema.Step // as its document has it

	// Action has the step's arguments, and must not be run. It is only set for a step that can postpone, and only
	// if its arguments do not depend on the run.
	Action Action
}

// StepsOf returns the steps of an action for each of their hosts. It leaves out a step that is disabled, or whose
// condition is already known to be false.
func (p *Plan) StepsOf(action string) []HostStep {
	var steps []HostStep
	p.visit(func(step *PlannedStep) bool { return step.Action == action }, func(host string, step *PlannedStep, bound *boundStep) {
		steps = append(steps, HostStep{Host: host, Written: step.written, Action: bound.postponer})
	})
	return steps
}

// MayRestart returns all that the steps can restart, as far as that is known before the run.
func (p *Plan) MayRestart() (names []string) {
	isRestarter := func(step *PlannedStep) bool {
		_, ok := step.spec.New(Workspace{}).(Restarter)
		return ok
	}
	p.visit(isRestarter, func(_ string, _ *PlannedStep, bound *boundStep) { names = appendNew(names, bound.mayRestart...) })
	return names
}

// RestartsAtOnce yields each step that can restart a process on several hosts at the same time, with the hosts of
// one batch.
func (p *Plan) RestartsAtOnce(process string) iter.Seq2[schema.Step, []string] {
	restarts := func(bound *boundStep) bool { return bound != nil && slices.Contains(bound.mayRestart, process) }
	return func(yield func(schema.Step, []string) bool) {
		for _, play := range p.Plays {
			for _, step := range slices.Concat(play.Steps, play.Finally) {
				if step.Off != "" || step.Once || !slices.ContainsFunc(step.bounds(), restarts) {
					continue
				}
				isSpared := func(host string) bool {
					restartsHere := func(item *PlannedStep) bool { return restarts(item.bound(host)) }
					return !slices.ContainsFunc(step.itemsFor(host), restartsHere) || isAlwaysFalse(step.written.When, play.vars[host])
				}
				for _, batch := range play.Batches {
					if len(batch) < 2 {
						continue
					}
					if hosts := slices.DeleteFunc(slices.Clone(batch), isSpared); len(hosts) > 1 && !yield(step.written, hosts) {
						return
					}
				}
			}
		}
	}
}

// visit calls a function for the wanted steps, on each host where they may run.
func (p *Plan) visit(isWanted func(*PlannedStep) bool, found func(host string, step *PlannedStep, bound *boundStep)) {
	for _, play := range p.Plays {
		for _, step := range slices.Concat(play.Steps, play.Finally) {
			if step.Off != "" || !isWanted(&step) {
				continue
			}
			for _, host := range play.Hosts() {
				if isAlwaysFalse(step.written.When, play.vars[host]) {
					continue
				}
				for _, item := range step.itemsFor(host) {
					if bound := item.bound(host); bound != nil {
						found(host, &step, bound)
					}
				}
			}
		}
	}
}

// isAlwaysFalse reports whether a condition reads only the host and its variables, and is false with these.
func isAlwaysFalse(condition *schema.Text, host PlannedHost) bool {
	if condition == nil {
		return false
	}
	scope := language.Scope{Types: types.Map{"vars": host.varTypes(), "host": host.hostTypes()}, Budget: language.NewBudget()}
	var unknownNames schema.Diagnostics
	e := language.Compile(condition.Value, condition.At, scope, &unknownNames, expr.AsBool())
	if e == nil || !host.hasValuesFor(e) {
		return false
	}
	value, err := e.Eval(map[string]any{"vars": host.Vars, "host": host.hostValues()})
	return err == nil && value == false
}
