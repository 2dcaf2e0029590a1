package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"certbook/engine/internal/resume"
	"certbook/engine/language"
	"certbook/schema/display"
)

// This file decides whether a step runs, and records how it has ended. run_loop.go runs its action.

// stepRun is one step on one host.
type stepRun struct {
	*execution
	play    *PlannedPlay
	step    *PlannedStep
	h       *hostState
	started time.Time
	attempt int      // counts the retries of the step, from 1
	intent  []Change // what the latest try has set out to change
	action  Action   // the action of the latest try, or nil
	endTurn func()   // It is set while the step has the turn; see takeTurn.

	warnings []string // see Warn
	savesIn  string   // see StepReport.SavesIn

	dependsOn string // see StepReport.DependsOn

	earlier           earlierStep // what the runs that this one resumes mean for the step
	keepsLoggedResult bool        // see Event.Stands

	dirtyBefore bool // The host was dirty before the step.
	undoing     bool // The Revert of its action is being called.
	reverting   bool // The step is being rolled back together with its play.

	reconnector *reconnector // It has all that the step knows about lost connections.

	isAhead      bool // The step is only asked what it would do, before its turn; see forecast.go.
	isBeforePlay bool // No other step asks that, but the check before the first change.
}

func (x *execution) newStepRun(p *PlannedPlay, step *PlannedStep, h *hostState) *stepRun {
	s := &stepRun{execution: x, play: p, step: step, h: h}
	s.reconnector = &reconnector{s: s}
	return s
}

// bound returns the step as it is bound to its host.
func (s *stepRun) bound() *boundStep { return s.step.bound(s.h.name) }

// step runs one step on one host.
func (x *execution) step(ctx context.Context, p *PlannedPlay, step *PlannedStep, h *hostState) {
	s := x.newStepRun(p, step, h)
	s.started = x.Now()
	s.dirtyBefore = h.dirty
	s.earlier = x.plan.past.step(h.name, step.ID)
	s.keepsLoggedResult = s.earlier.verdict == resume.Recheck
	s.event(Event{Kind: StepStarted})
	s.run(ctx)
}

// run evaluates the step's condition and arguments, and runs its action.
func (s *stepRun) run(ctx context.Context) {
	bound := s.step.bound(s.h.name)
	if s.skipIfNotToRun(ctx) || !s.conditionHolds(ctx, bound.when) {
		return
	}
	for _, e := range bound.exprs {
		pendingStep := s.source().dependsOnPending(e)
		if pendingStep == "" {
			continue
		}
		if err := s.source().skippedText(); err != nil {
			s.endOnExpression(ctx, err)
		} else {
			s.endPending(ctx, pendingStep, display.Message("its arguments depend on step %s", pendingStep))
		}
		return
	}
	action, err := s.newAction()
	if err == nil {
		err = s.refusalInTurn(action)
	}
	lost, needsLostOutput := errors.AsType[*lostOutputError](err)
	if needsLostOutput && !lost.answerDiffers && s.earlier.verdict == resume.Recheck {
		s.skipAsDone(ctx) // The check cannot be repeated, but it has passed with that output.
		return
	}
	switch {
	case err != nil:
		s.endOnExpression(ctx, err)
	case s.machine().dialErr != nil:
		s.fail(ctx, fmt.Errorf("cannot reach it: %w", s.machine().dialErr), Result{})
	case s.whySkipsCommand(ctx) != "":
		s.skipCommand(ctx)
	case s.plan.Run.Plan:
		s.preview(ctx, action)
	default:
		s.recallFirstState(ctx, action)
		s.runWithRetries(ctx, bound, action)
	}
}

// skipIfNotToRun ends a step that does not run on this host whatever its condition says, and reports
// whether it has. This is where a resumed run skips what an earlier attempt has done.
func (s *stepRun) skipIfNotToRun(ctx context.Context) bool {
	reason, guards := s.heldBack()
	s.mu.Lock()
	ranOn := s.ranOn[s.step.ID]
	s.mu.Unlock()
	switch {
	case s.earlier.verdict == resume.Skip:
		s.skipAsDone(ctx)
	case s.earlier.verdict == resume.MarkDone:
		s.markDone(ctx)
	case s.step.Off != "":
		s.end(StatusSkipped, Event{Kind: StepSkipped, Message: disabledPrefix + s.step.Off, Disabled: true}, Result{})
	case reason != "" && s.h.isHeldBack:
		s.end(StatusSkipped, Event{Kind: StepSkipped, Message: postponedPrefix + reason}, Result{})
	case reason != "": // The gate has run on another host, so the report of this one does not have the reason yet.
		s.end(StatusSkipped, Event{Kind: StepSkipped, Guards: string(guards)}, Result{Postponed: reason})
	case len(s.plan.cleanupsAtRisk()) > 0 && s.step.needsCleanup():
		s.skipForLostCleanup(ctx)
	case ranOn != "" && ranOn != s.h.name:
		s.end(StatusSkipped, Event{Kind: StepSkipped, Message: "it runs once, on " + ranOn}, Result{})
	default:
		return s.postponeIfHooksSleep(ctx)
	}
	return true
}

// inFinally reports whether the step is in finally of its play.
func (s *stepRun) inFinally() bool {
	return slices.ContainsFunc(s.play.Finally, func(f PlannedStep) bool { return f.documentID == s.step.documentID })
}

// conditionHolds reports whether the condition of the step is true. Otherwise it ends the step.
func (s *stepRun) conditionHolds(ctx context.Context, when *language.Expression) bool {
	heldEarlier := s.earlier.verdict != resume.Run
	if when == nil || heldEarlier {
		return true
	}
	source := s.source()
	if pendingStep := source.dependsOnPending(when); pendingStep != "" {
		if !source.mayBe(true, s.bound().whenInParts) {
			s.skipAsUnmet(when)
		} else if err := s.refusalOfArguments(ctx); err != nil {
			s.fail(ctx, err, Result{})
		} else {
			s.endPending(ctx, pendingStep, display.Message("its condition depends on step %s", pendingStep))
		}
		return false
	}
	if err := source.checkLostOutputs(when); err != nil {
		s.fail(ctx, err, Result{})
		return false
	}
	holds, err := source.holds(when, source.values(when))
	if err != nil {
		s.endOnExpression(ctx, source.explainExpression(when, err))
	} else if !holds {
		s.skipAsUnmet(when)
	}
	return holds
}

// skipAsUnmet ends a step whose condition is false.
func (s *stepRun) skipAsUnmet(when *language.Expression) {
	source := s.source()
	s.end(StatusSkipped, Event{Kind: StepSkipped, Message: source.whySkipped(when)}, Result{})
	s.h.reports[len(s.h.reports)-1].Unmet = s.step.hasOwnCondition && !source.isAtIdlePlace()
}

// whySkipped says why the condition of the step is false.
func (s *stepRun) whySkipped(when *language.Expression) string {
	if s.isAtIdlePlace() {
		return "the steps at " + s.step.placed.Place + " have nothing to do here"
	}
	return falseConditionPrefix + when.Text
}

// isAtIdlePlace reports whether the step is at a place where nothing changes on this host.
func (s *stepRun) isAtIdlePlace() bool {
	at := s.step.placed
	return at != nil && !at.Opens() && !s.changeAt(s.h.name, at.Opener).Active
}

// newAction returns the step's action with the values of its arguments.
func (s *stepRun) newAction() (Action, error) {
	switch {
	case s.step.own != nil:
		return s.step.own(s), nil
	case s.step.original.isUndo():
		return s.source().newUndoAction(s.step.original.attempts)
	}
	return s.source().actionIn(s.plan.Run.ID, s.source().argumentValue)
}

// actionIn returns the step's action with the workspace that the step has in the given run.
func (s *stepRun) actionIn(run string, valueOf argumentFunc) (Action, error) {
	exprs := slices.Collect(maps.Values(s.step.bound(s.h.name).exprs))
	if err := s.checkLostOutputs(exprs...); err != nil {
		return nil, err
	}
	return s.step.action(run, s.h.name, s.plan.Run.Shell, s.values(exprs...), s.secrets, valueOf)
}

// event emits an event of the step.
func (s *stepRun) event(e Event) {
	e.Host = s.h.name
	if s.isBeforePlay { // With the name of the step, a resumed run would conclude that its play had begun.
		s.emit(e)
		return
	}
	e.Play = s.play.Name
	e.On = s.step.On
	e.Step = s.step.ID
	e.Action = s.step.Action
	e.Stands = s.keepsLoggedResult
	switch original := s.step.original; {
	case original.isOwedFinally():
		e.Closes = original.play.Name + "/" + original.step.ID
	case original.isUndo() && !s.reverting && !s.mustFollowAgain():
		e.Undoes = original.step.ID
	}
	if e.Kind == StepIntent {
		e.Cleanup = s.cleanupSteps()
		e.Harmless = s.step.placed != nil && s.step.bound(s.h.name).effect != Changes
	}
	s.emit(e)
}

// end records how the step has ended: for expressions, for the report, and with the event e for the log.
func (s *stepRun) end(status Status, e Event, res Result) {
	res, closed := s.applyGate(status, res)
	result := &stepResult{status: status, tolerated: e.Tolerated, outputs: res.Outputs, noticed: res.Noticed, postponed: closed}
	result.unknown = res.Unknown
	result.changes = slices.Concat(s.intent, e.Changes)
	s.setResult(s.resultInOperation(result, res))

	if hasPassedByItself := s.step.isBuiltIn() && status == StatusOK && res.Postponed == ""; !hasPassedByItself {
		e.Guards = cmp.Or(e.Guards, string(s.step.guarding))
	}
	if res.Postponed != "" {
		e.Message, e.Until = postponedPrefix+res.Postponed, res.Until
		if s.step.placed.Opens() { // A resumed run passes a closed gate on to the next host in this step.
			e.Guards = string(restOfRun)
		}
		s.h.isHeldBack = true
	}
	res.Warnings = withNew(nil, slices.Concat(res.Warnings, s.warnings, s.escapeWarnings(status)))
	s.h.addFindings(s.step, status, e.Tolerated, res.Findings)
	if !res.Due.IsZero() {
		s.h.due = res.Due
	}
	e.Printed = strings.TrimRight(strings.ReplaceAll(descriptionOf(s.action).Printed, "\r\n", "\n"), "\n")
	report := s.newReport(status, e, res)
	s.h.reports = append(s.h.reports, report)

	e.Void = e.Void || s.appliedHarmlessly()
	e.Noticed = res.Noticed
	if report.FromOverlay && (report.Effect != Reads || report.Finally) {
		e.Overlay = cmp.Or(report.Name, report.ID)
		e.Finally = report.Finally
	}
	e.Millis = report.Duration.Milliseconds()
	e.Warnings = res.Warnings
	e.Findings = res.Findings
	e.Due = res.Due
	if status.hasSucceeded() && !s.plan.Run.Plan && s.earlier.verdict != resume.MarkDone {
		s.addOutputs(&e, res)
	}
	s.event(e)
}

// newReport returns the report of the step, which ends with the event e.
func (s *stepRun) newReport(status Status, e Event, res Result) *StepReport {
	report := &StepReport{
		ID: s.step.ID, Name: s.step.Name, Action: s.step.Action, On: s.step.On,
		Play: s.play.Name, Finally: s.inFinally(),
		Effect: s.step.bound(s.h.name).effect, Object: s.step.spec.Object, Role: s.step.spec.Role,

		FromOverlay: s.isFromOverlay(s.step), IsBuiltIn: s.step.isBuiltIn() && !s.step.isReplaced(),

		Status: status, Reason: e.Message,
		Disabled: e.Disabled, Tolerated: e.Tolerated, Postponed: res.Postponed,
		Gate: s.step.guarding != notAGate && e.Guards != "" || s.step.isLookup, guards: guarded(e.Guards), until: e.Until,
		Changes: e.Changes, Done: e.Done, Warnings: res.Warnings, Printed: e.Printed,
		SavesIn: s.savesIn, Removed: e.Removed,
		Outputs: res.Outputs, public: res.Public,
		Started: s.started, Duration: s.Now().Sub(s.started),
	}
	if e.Error != "" {
		report.Reason = e.Error
	}
	if status == StatusChanged {
		report.Changes = s.intent
	}
	report.Verb = s.step.spec.verbFor(report.Changes...)
	report.Restarts = s.step.spec.restartedBy(report.Changes)
	if status == StatusPending {
		report.Restarts = s.step.bound(s.h.name).mayRestart
		report.DependsOn = s.dependsOn
		s.describeByArguments(report)
	}
	return report
}

// addOutputs adds to the last event of a step what a resumed run or a report needs of its outputs.
func (s *stepRun) addOutputs(e *Event, res Result) {
	isEvidence := s.step.spec.Logged
	if res.Outputs == nil && !isEvidence { // Expressions see zero values, and so must those of a resumed run.
		res.Outputs = s.step.spec.Outputs
		res.Public = true
	}
	canBeAskedAgain := e.Void || !s.wasApplied()
	if canBeAskedAgain && !s.keepsLoggedResult {
		e.Digest = s.digest(s.plan.Run.ID, res)
	}
	if isEvidence {
		e.Outputs = publicOutputs(res)
	} else if len(s.plan.outputs) > 0 { // The log only gets the outputs that some expression may read.
		e.Outputs = publicOutputs(res)
		maps.DeleteFunc(e.Outputs, func(name string, _ any) bool { return !s.plan.outputs[name] })
	}
	logUnknownOutputs(e.Outputs, res.Unknown)
}

// withNew returns a list with those texts that it does not have yet. It does not change the list.
func withNew(list, texts []string) []string { return appendNew(slices.Clip(list), texts...) }

func appendNew(list []string, items ...string) []string {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}
