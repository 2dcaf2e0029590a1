package engine

import (
	"maps"
	"reflect"
	"slices"

	"certbook/engine/language"
	"certbook/schema"
	"certbook/schema/display"

	"github.com/expr-lang/expr/parser"
)

// A command never gets the empty text of a skipped step; see run_missing_values.go. A cleanup that fails for that
// reason could leave a node drained, so this file finds it before the run. compile_cleanups_trial.go evaluates it.

// isCleanup reports whether a step is in finally, or at always_after_host.
func (b *builder) isCleanup(step *PlannedStep) bool {
	if step.placed != nil {
		return step.placed.Place == schema.AlwaysAfterHost
	}
	isStep := func(other schema.Step) bool { return other.ID.Value == step.ID }
	return slices.ContainsFunc(b.playbook.Plays, func(play schema.Play) bool { return slices.ContainsFunc(play.Finally, isStep) })
}

// stepInPlay is a step with the play that has it.
type stepInPlay struct {
	*PlannedStep
	play *PlannedPlay
}

// checkCleanupArguments refuses the cleanups that could get the empty text of a skipped step.
func (b *builder) checkCleanupArguments() {
	var steps []stepInPlay
	for i := range b.plan.Plays {
		play := &b.plan.Plays[i]
		for _, list := range [][]PlannedStep{play.Steps, play.Finally} {
			for j := range list {
				steps = append(steps, stepInPlay{&list[j], play})
			}
		}
	}
	for _, step := range steps {
		if step.isCleanup && step.Off == "" {
			b.checkCleanup(step, steps)
		}
	}
}

// checkCleanup does that for one cleanup. steps has all steps of the plan.
func (b *builder) checkCleanup(cleanup stepInPlay, steps []stepInPlay) {
	arguments := cleanup.guardedArguments()
	for at, source := range steps {
		if !slices.ContainsFunc(arguments, source.mayGiveTextTo) {
			continue
		}
		use, isFound := b.newSkipTrial(steps, at, cleanup).emptyText(cleanup)
		if !isFound {
			continue
		}
		b.refuseNewRun(&schema.Diagnostic{Pos: use.Pos, Message: display.Message(
			"the cleanup %s cannot run if the step %s is skipped, because %s has no value then; %s",
			cleanup.ID, use.Step, use.Text, cleanup.adviceAbout(use))})
		if cleanup.placed != nil && !cleanup.Warns { // If the run starts all the same, it must drain no node.
			b.plan.unsureCleanups = withNew(b.plan.unsureCleanups, []string{cleanup.ID})
		}
	}
}

// mayGiveTextTo reports whether an expression may read an output of the step without a default.
func (s *PlannedStep) mayGiveTextTo(e *language.Expression) bool {
	isRemote := slices.Contains(e.RemoteSteps, s.documentID) || e.AnyRemoteStep && e.Members[s.documentID]
	if !isRemote && !e.AnyStep && !slices.Contains(e.Steps, s.documentID) {
		return false
	}
	outputs, _ := language.ValueOf(reflect.ValueOf(s.spec.Outputs)).(map[string]any)
	return e.SelectsWithoutDefault(outputs)
}

// guardedArguments returns the expressions in the step's arguments that must not have the empty text of a skipped step.
func (s *PlannedStep) guardedArguments() []*language.Expression {
	byCode := map[string]*language.Expression{}
	for _, bound := range s.bounds() {
		maps.Copy(byCode, bound.exprs)
	}
	var list []*language.Expression
	for _, code := range slices.Sorted(maps.Keys(byCode)) {
		if s.refusesSkippedText(byCode[code]) {
			list = append(list, byCode[code])
		}
	}
	return list
}

// hostsThatMaySkip returns the hosts on which the last of some steps can be skipped although the reader runs.
// isOwnHost says that the reader runs on that same host.
func (b *builder) hostsThatMaySkip(steps []stepInPlay, reader stepInPlay, isOwnHost bool) map[string]bool {
	hosts := map[string]bool{}
	source := steps[len(steps)-1]
	if source.Off != "" || source.placed.Opens() { // checkDisabledSteps reports the first, and no hook runs without its opener.
		return nil
	}
	// A hook only cleans up where the run has begun its work, but finally also runs behind a closed gate.
	holdsSourceBack := func(gate stepInPlay) bool {
		letsFinallyRun := gate.play == reader.play || gate.placed != nil && !gate.play.isImplied || gate.followsWork
		return gate.spec.Postpones && gate.Off == "" && letsFinallyRun && !source.isSurvey
	}
	isInFinally := reader.isCleanup && reader.placed == nil
	isBehindGate := isInFinally && !source.isCleanup && slices.ContainsFunc(steps[:len(steps)-1], holdsSourceBack)
	isAtOtherPlace := source.placed != nil && (reader.placed == nil || source.placed.Opener != reader.placed.Opener)
	if isBehindGate || isAtOtherPlace { // An emergency skips the hooks at before_run and before_host.
		for host := range b.plan.Hosts {
			hosts[host] = true
		}
		return hosts
	}
	ofReader := conjunctsOf(reader.written.When)
	needed := conjunctsOf(source.written.When)
	if isOwnHost {
		needed = slices.DeleteFunc(needed, func(part string) bool { return slices.Contains(ofReader, part) })
	}
	runsOn := func(host string) bool {
		return !slices.ContainsFunc(needed, func(part string) bool { return !b.isKnownToBe(true, part, source.play.vars[host]) })
	}
	if len(needed) == 0 || source.Once && slices.ContainsFunc(source.play.Hosts(), runsOn) {
		return nil
	}
	for _, host := range source.play.Hosts() {
		isFalse := func(part string) bool { return b.isKnownToBe(false, part, reader.play.vars[host]) }
		isUnread := isOwnHost && (!reader.play.hasHost(host) || slices.ContainsFunc(ofReader, isFalse))
		if !isUnread && !runsOn(host) {
			hosts[host] = true
		}
	}
	return hosts
}

// conjunctsOf returns the parts of a condition that all have to be true. condition may be nil.
func conjunctsOf(condition *schema.Text) []string {
	if condition == nil {
		return nil
	}
	return language.Conjuncts(condition.Value)
}

// isKnownToBe reports whether a condition has a value on a host, whatever happens in the run.
func (b *builder) isKnownToBe(value bool, condition string, host PlannedHost) bool {
	tree, err := parser.Parse(condition)
	if err != nil {
		return false
	}
	e := compileIfCertain(tree.Node, schema.Pos{}, b.newScope(host))
	if e == nil || !host.hasValuesFor(e) {
		return false
	}
	result, err := b.budget.Evaluate(e, b.valuesBeforeRun(host))
	return err == nil && result == value
}
