package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"certbook/engine/internal/resume"
	"certbook/engine/language"
	"certbook/schema"
	"certbook/schema/display"
)

// What has no value cannot be read without a default. A condition fails if it reads a field that an answer lacks, and a
// command or a change never gets the empty text of a skipped step, or one that a plug-in has omitted. Package language
// finds such reads, and this file decides where they count. compile_cleanups.go refuses a cleanup that could get the
// text of a skipped step. Only the run can tell what a plug-in omits.

// holds evaluates a condition of the step.
func (s *stepRun) holds(condition *language.Expression, env map[string]any) (bool, error) {
	if s.step.isCleanup { // A cleanup must run, whatever an answer lacks.
		return condition.EvalBool(env)
	}
	value, err := condition.EvalCondition(env, s.pluginSteps)
	return value == true, err
}

// argumentValue evaluates an expression in an argument of the step.
func (s *stepRun) argumentValue(name string, e *language.Expression, env map[string]any) (value any, err error) {
	switch {
	case s.step.refusesSkippedText(e):
		value, err = e.EvalArgument(env, s.plan.listsTexts)
	case !s.step.isCleanup && !e.Static() && isCondition(s.step.spec, name):
		value, err = e.EvalCondition(env, s.pluginSteps)
	default:
		value, err = e.Eval(env)
	}
	if skipped, ok := errors.AsType[*language.SkippedTextError](err); ok {
		return nil, expressionError{fmt.Errorf("%w; %s", err, s.step.adviceAbout(skipped.OutputUse))}
	}
	if err == nil && value == nil && len(e.Requires) > 0 { // The action would run without this argument.
		err = fmt.Errorf("%s: %q has no value", e.Pos, e.Text)
	}
	if err != nil {
		return nil, s.explainExpression(e, err)
	}
	return value, nil
}

// earlierArgumentValue is argumentValue for a step that is undone. An earlier release may have run it with the empty
// text of a skipped step. That must not prevent the rollback, unless the undo itself would get the text.
func (s *stepRun) earlierArgumentValue(name string, e *language.Expression, env map[string]any) (any, error) {
	value, err := s.argumentValue(name, e, env)
	if name != "undo" && errors.As(err, new(*language.SkippedTextError)) {
		return e.Eval(env)
	}
	return value, err
}

// isCondition reports whether an argument of an action has the tag condition.
func isCondition(spec Spec, argument string) bool {
	for field := range spec.Arguments().Fields() {
		if field.Tag.Get("yaml") == argument {
			return field.Tag.Get("condition") == "true"
		}
	}
	return false
}

// refusesSkippedText reports whether an expression in the step's arguments must not have the empty text of a skipped
// step. A step that only judges, prints, asks or waits may get it. So may Certbook's own steps, whose actions expect it.
func (s *PlannedStep) refusesSkippedText(e *language.Expression) bool {
	isCertbooks := isShipped(e.Pos) || s.isBuiltIn() && e.Pos.Source == s.pos.Source
	if e.Static() || isCertbooks {
		return false
	}
	_, applies := s.spec.New(Workspace{}).(Applier)
	return applies && s.spec.Effect != Waits || s.spec.Program != ""
}

// listsTexts reports whether a step has each, and an output of its items is a text.
func (p *Plan) listsTexts(step, output string) bool {
	return p.loops[step] != nil && isText(p.loops[step].spec, []string{output})
}

// isText reports whether an output of an action, or the field of one at a path, is a text.
func isText(spec Spec, path []string) bool {
	value := language.ValueOf(reflect.ValueOf(spec.Outputs))
	for _, name := range path {
		fields, _ := value.(map[string]any)
		value = fields[name]
	}
	_, ok := value.(string)
	return ok
}

// adviceAbout says what to write in a step that reads an output of one that may be skipped.
func (s *PlannedStep) adviceAbout(use language.OutputUse) string {
	if s.isCleanup || use.IsOmitted { // A condition would skip the cleanup, and leave the node drained.
		return display.Message("give it a default, as in %s", use.WithDefault())
	}
	condition := "not " + use.Result + ".skipped"
	if own := s.written.When; own != nil {
		condition += " && (" + strings.ReplaceAll(strings.TrimSpace(own.Value), "\n", " ") + ")"
	}
	if strings.ContainsAny(condition, ":#,?[]{}") { // YAML may give these a meaning.
		condition = "'" + strings.ReplaceAll(condition, "'", "''") + "'"
	}
	return display.Message("give it a default, as in %s, or write when: %s", use.WithDefault(), condition)
}

// endOnExpression ends a step whose condition or arguments could not be evaluated. That is a failure, unless a value is
// missing and the failure would roll back finished work, stop a repair, or leave a host half done.
func (s *stepRun) endOnExpression(ctx context.Context, err error) {
	text, lacksText := errors.AsType[*language.SkippedTextError](err)
	lacksField := errors.As(err, new(language.MissingFieldError))
	isGate := s.step.guarding != notAGate
	switch {
	case lacksField && isGate && !s.step.Warns && s.hasHalfDoneHost(): // The gate counts as closed.
		s.end(StatusOK, Event{Kind: StepOK}, Result{Postponed: err.Error()})
	case (lacksText || lacksField && !isGate) && s.earlier.verdict == resume.Recheck: // It has passed with these values.
		s.skipAsDone(ctx)
	case lacksText && s.mayBeLeftOut():
		finding := Finding{
			What: display.Message("step %s is left out: %v", s.step.ID, err),
			Cure: display.Message("the run goes on without it; do by hand what is still needed, and correct the step before the next run"),
		}
		if s.earlier.isOwed {
			finding.Code = missedCleanup
		}
		reason := display.Message("it needs an output of a skipped step")
		if text.IsOmitted {
			reason = display.Message("it needs an output that a plug-in has not printed")
		}
		s.end(StatusSkipped, Event{Kind: StepSkipped, Message: reason}, Result{Findings: []Finding{finding}})
		s.h.reports[len(s.h.reports)-1].isLeftOut = true
	default:
		s.fail(ctx, err, Result{})
	}
}

// skippedText returns the error of the first argument that would have the empty text of a skipped step, or nil. It lets
// a plan find that although other arguments are only known to the run.
func (s *stepRun) skippedText() error {
	exprs := s.bound().exprs
	for _, code := range slices.Sorted(maps.Keys(exprs)) {
		e := exprs[code]
		if !s.step.refusesSkippedText(e) || s.dependsOnPending(e) != "" {
			continue
		}
		if _, err := s.argumentValue("", e, s.values(e)); errors.As(err, new(*language.SkippedTextError)) {
			return err
		}
	}
	return nil
}

// mayBeLeftOut reports whether the run goes on without the step, because its failure would roll back finished work
// or stop a repair or a resume. In a rollback, a cleanup that the undone run owes has to fail, so that it stays owed.
func (s *stepRun) mayBeLeftOut() bool {
	if s.step.placed == nil || s.step.original != nil {
		return false
	}
	followsWork := s.step.placed.Place == schema.AfterHost || s.step.placed.Place == schema.AfterRun
	followsNoHook := s.step.isCleanup && len(s.plan.cleanupsAtRisk()) > 0
	return followsWork || followsNoHook || s.isRepair || s.plan.isRepair
}

// HasLeftOutHook reports whether the run has gone on without a hook that needs a text of a skipped step.
func (rep *Report) HasLeftOutHook() bool {
	for _, steps := range rep.Steps {
		if slices.ContainsFunc(steps, func(step *StepReport) bool { return step.isLeftOut }) {
			return true
		}
	}
	return false
}
