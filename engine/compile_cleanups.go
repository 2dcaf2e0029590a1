package engine

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"certbook/engine/language"
	"certbook/schema"
	"certbook/schema/display"

	"github.com/expr-lang/expr/parser"
)

// A command never gets the empty text of a skipped step; see run_missing_values.go. A cleanup that fails for that
// reason could leave a node drained, so this file finds it before the run.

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
	reported := map[string]bool{}
	for _, e := range cleanup.guardedArguments() {
		for _, use := range e.OutputsWithoutDefault() {
			at := slices.IndexFunc(steps, func(s stepInPlay) bool { return s.ID == use.Step })
			if at < 0 || reported[use.Step] || !isText(steps[at].spec, use.Path) {
				continue
			}
			use.IsList = steps[at].items != nil
			staysList := use.IsList && e.Type != nil && e.Type.Kind() != reflect.String
			// An uncordon that only follows a drain may read whatever the drain could.
			rulesOutSkip := func(reader stepInPlay) bool {
				isRelevant := reader == cleanup || cleanup.onlyFollows(reader.PlannedStep)
				return isRelevant && (reader.tests(use.Step) || !b.mayBeSkipped(steps[:at+1], use.Host, reader))
			}
			if staysList || slices.ContainsFunc(steps, rulesOutSkip) {
				continue
			}
			reported[use.Step] = true
			b.refuseNewRun(&schema.Diagnostic{Pos: e.Pos, Message: display.Message(
				"the cleanup %s cannot run if the step %s is skipped, because %s has no value then; %s",
				cleanup.ID, use.Step, use.Text, cleanup.adviceAbout(use))})
			if b.IsRepair && cleanup.placed != nil && !cleanup.Warns { // It may be left out, so no node may be drained.
				b.plan.lostCleanups = withNew(b.plan.lostCleanups, []string{cleanup.ID})
			}
		}
	}
}

// onlyFollows reports whether the condition of the step is false if another one was skipped.
func (s *PlannedStep) onlyFollows(other *PlannedStep) bool {
	if !s.tests(other.ID) {
		return false
	}
	writtenID := other.ID[strings.LastIndex(other.ID, ".")+1:] // The ID of a hook may begin with the name of its play.
	hasRun := []string{"X.changed", "X.changed || X.failed", "X.failed || X.changed", "not X.skipped", "!X.skipped"}
	return slices.ContainsFunc(conjunctsOf(s.written.When), func(part string) bool {
		return slices.Contains(hasRun, strings.NewReplacer("steps."+writtenID+".", "X.", " or ", " || ").Replace(part))
	})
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

// tests reports whether the condition of the step reads the result of another one.
func (s *PlannedStep) tests(id string) bool {
	return slices.ContainsFunc(s.bounds(), func(bound *boundStep) bool {
		return bound.when != nil && (slices.Contains(bound.when.Steps, id) || slices.Contains(bound.when.RemoteSteps, id))
	})
}

// mayBeSkipped reports whether the last of some steps can be skipped although the reader runs. onHost is the host whose
// result that reads, as in [language.StepRef].
func (b *builder) mayBeSkipped(steps []stepInPlay, onHost string, reader stepInPlay) bool {
	source := steps[len(steps)-1]
	if source.Off != "" || source.placed.Opens() { // checkDisabledSteps reports the first, and no hook runs without its opener.
		return false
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
		return true
	}
	ofReader := conjunctsOf(reader.written.When)
	needed := conjunctsOf(source.written.When)
	if onHost == "" {
		needed = slices.DeleteFunc(needed, func(part string) bool { return slices.Contains(ofReader, part) })
	}
	runsOn := func(host string) bool {
		return !slices.ContainsFunc(needed, func(part string) bool { return !b.isKnownToBe(true, part, source.play.vars[host]) })
	}
	if len(needed) == 0 || source.Once && slices.ContainsFunc(source.play.Hosts(), runsOn) {
		return false
	}
	return slices.ContainsFunc(source.play.Hosts(), func(host string) bool {
		_, namesHost := b.plan.Hosts[onHost]
		isFalse := func(part string) bool { return b.isKnownToBe(false, part, reader.play.vars[host]) }
		isUnread := namesHost && host != onHost || onHost == "" && (!reader.play.hasHost(host) || slices.ContainsFunc(ofReader, isFalse))
		return !isUnread && !runsOn(host)
	})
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
