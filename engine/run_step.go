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

	"certbook/engine/language"
	"certbook/schema/display"
)

// step runs one step on one host: Check, Apply, Check.
func (x *execution) step(ctx context.Context, p *PlannedPlay, step *PlannedStep, h *hostState) {
	s := &stepRun{execution: x, play: p, step: step, h: h, started: x.Now(), dirtyBefore: h.dirty, precedent: x.plan.past.steps[[2]string{h.name, step.ID}]}
	s.stands = s.precedent.verdict == askAgain
	s.event(Event{Kind: StepStarted})
	s.run(ctx)
}

// stepRun is one step on one host.
type stepRun struct {
	*execution
	play    *PlannedPlay
	step    *PlannedStep
	h       *hostState
	started time.Time
	attempt int
	intent  []Change // of the last attempt

	precedent precedent // what earlier attempts mean for it
	stands    bool      // see Event.Stands

	dirtyBefore bool // whether the host was dirty before the step
	reverting   bool // the play is rolled back: continues without a log, because an incomplete rollback is worse than an unlogged one
}

func (s *stepRun) event(e Event) {
	e.Play, e.Host, e.On, e.Step, e.Action = s.play.Name, s.h.name, s.step.On, s.step.ID, s.step.Action
	e.Stands = s.stands
	if of := s.step.original; of != nil && of.attempts == nil {
		e.Closes = of.play.Name + "/" + of.step.ID
	} else if of != nil && !s.reverting {
		e.Undoes = of.step.ID
	}
	s.emit(e)
}

// end records how the step ended, for expressions and the report.
func (s *stepRun) end(st Status, e Event, res Result) {
	s.setResult(s.overall(&stepResult{status: st, tolerated: e.Tolerated, outputs: res.Outputs, noticed: res.Noticed, postponed: res.Postponed}, res))
	if res.Postponed != "" && !s.stands && s.begun() {
		res.Postponed, res.Warnings = "", append(slices.Clone(res.Warnings), "not postponed, because the run that this one resumes has already changed something here: "+res.Postponed)
	}
	if res.Postponed != "" {
		e.Message = notNow + res.Postponed
	}
	s.h.addFindings(s.step, st, e.Tolerated, res.Findings)
	if !res.Due.IsZero() {
		s.h.due = res.Due
	}
	took := s.Now().Sub(s.started)
	reason := e.Message
	if e.Error != "" {
		reason = e.Error
	}
	changes := e.Changes
	if st == StatusChanged {
		changes = s.intent
	}
	s.h.reports = append(s.h.reports, &StepReport{
		ID: s.step.ID, Name: s.step.Name, Action: s.step.Action, On: s.step.On, Play: s.play.Name, Effect: s.step.bound(s.h.name).effect, Verb: s.step.spec.Verb, Object: s.step.spec.Object, Status: st, Reason: reason, Disabled: e.Disabled, Tolerated: e.Tolerated, Postponed: res.Postponed,
		Finally: s.inFinally(),
		Changes: changes, Done: e.Done, Warnings: res.Warnings, Outputs: res.Outputs, public: res.Public, Started: s.started, Duration: took,
	})
	e.Void, e.Noticed = e.Void || s.appliedNothing(), res.Noticed
	e.Millis, e.Warnings, e.Findings, e.Due = took.Milliseconds(), res.Warnings, res.Findings, res.Due
	if (st == StatusOK || st == StatusChanged) && !s.plan.Run.Plan && s.precedent.verdict != settled { // nobody resumes a plan
		if res.Outputs == nil && !s.step.spec.Logged { // expressions see zero values
			res.Outputs, res.Public = s.step.spec.Outputs, true
		}
		if !s.stands && (e.Void || !s.wasApplied()) {
			e.Digest = s.digest(s.plan.Run.ID, res)
		}
		e.Outputs = publicOutputs(res)
		maps.DeleteFunc(e.Outputs, func(name string, _ any) bool { return !s.step.spec.Logged && !s.plan.outputs[name] })
	}
	s.event(e)
}

// notNow begins the message of steps that are postponed.
const notNow = "not now: "

func (s *stepRun) inFinally() bool {
	return slices.ContainsFunc(s.play.Finally, func(f PlannedStep) bool { return f.documentID == s.step.documentID })
}

// begun reports whether an earlier attempt has left the play half done on the host.
func (s *stepRun) begun() bool {
	at := s.plan.past.plays[[2]string{s.play.Name, s.h.name}]
	return at.changed || at.open
}

// postponed returns why an earlier step has ended the play on this host, or "". If that step
// runs once, it may have run on another host, and the report of this one does not have it yet.
func (s *stepRun) postponed() (reason string, reported bool) {
	for _, r := range s.h.reports {
		if r.Play == s.play.Name && r.Postponed != "" {
			return r.Postponed, true
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.play.Steps {
		if step := &s.play.Steps[i]; step.Once && step.spec.Postpones && !s.begun() {
			for _, one := range step.itemsFor(s.h.name) {
				if s.h.results[one.ID] != nil {
					reason = cmp.Or(reason, s.sharedResult(s.h.name, one.ID).postponed)
				}
			}
		}
	}
	return reason, false
}

// unknown ends a step of a plan that cannot be checked yet. It is unknown what it
// would change.
func (s *stepRun) unknown(reason string) {
	if s.step.bound(s.h.name).effect != Reads {
		s.recordOther()
	}
	s.end(StatusPending, Event{Kind: StepPending, Message: reason}, Result{})
}

// skips ends a step that does not run on this host, whatever its condition is, and reports
// whether it has.
func (s *stepRun) skips(ctx context.Context) bool {
	reason, reported := s.postponed()
	s.mu.Lock()
	ranOn := s.ranOn[s.step.ID]
	s.mu.Unlock()
	switch {
	case s.precedent.verdict == stands:
		s.stand(ctx)
	case s.precedent.verdict == settled:
		s.settle()
	case s.step.Off != "":
		s.end(StatusSkipped, Event{Kind: StepSkipped, Message: "disabled: " + s.step.Off, Disabled: true}, Result{})
	case reason != "" && !s.inFinally() && reported:
		s.end(StatusSkipped, Event{Kind: StepSkipped, Message: notNow + reason}, Result{})
	case reason != "" && !s.inFinally():
		s.end(StatusSkipped, Event{Kind: StepSkipped}, Result{Postponed: reason})
	case ranOn != "" && ranOn != s.h.name:
		s.end(StatusSkipped, Event{Kind: StepSkipped, Message: "it runs once, on " + ranOn}, Result{})
	default:
		return false
	}
	return true
}

// holds reports whether the condition of the step is true. Otherwise it ends the step.
func (s *stepRun) holds(ctx context.Context, when *language.Expression) bool {
	if when == nil || s.precedent.verdict != fresh {
		return true
	}
	if pendingStep := s.source().dependsOnPending(when); pendingStep != "" {
		s.unknown(display.Message("its condition depends on step %s", pendingStep))
		return false
	}
	if err := s.source().lostOutput(when); err != nil {
		s.fail(ctx, err, Result{})
		return false
	}
	ok, err := when.EvalBool(s.source().values(when))
	if err != nil {
		s.fail(ctx, s.source().explainMissing(when, err), Result{})
	} else if !ok {
		s.end(StatusSkipped, Event{Kind: StepSkipped, Message: "condition is false: " + when.Text}, Result{})
	}
	return ok
}

func (s *stepRun) run(ctx context.Context) {
	bound := s.step.bound(s.h.name)
	if s.skips(ctx) || !s.holds(ctx, bound.when) {
		return
	}
	for _, e := range bound.exprs {
		if pendingStep := s.source().dependsOnPending(e); pendingStep != "" {
			s.unknown(display.Message("its arguments depend on step %s", pendingStep))
			return
		}
	}
	action, err := s.newAction()
	if lost, ok := errors.AsType[*lostError](err); ok && !lost.differs && s.precedent.verdict == askAgain { // it has passed with that output
		s.stand(ctx)
		return
	}
	if err == nil && s.machine().dialErr != nil {
		err = fmt.Errorf("cannot reach it: %w", s.machine().dialErr)
	}
	if err != nil {
		s.fail(ctx, err, Result{})
		return
	}
	if s.plan.Run.Plan {
		if querier, ok := action.(Querier); ok && querier.QueryLine() != "" && !s.Queries {
			s.end(StatusPending, Event{Kind: StepPending, Message: "not run, because a document names the program: " + querier.QueryLine()}, Result{})
			s.h.reports[len(s.h.reports)-1].Withheld = querier.QueryLine()
			return
		}
		s.preview(ctx, action)
		return
	}
	s.attempts(ctx, bound, action)
}

// newAction returns the step's action with the values of its arguments.
func (s *stepRun) newAction() (Action, error) {
	if s.step.own != nil {
		return s.step.own(s), nil
	}
	if of := s.step.original; of != nil && of.attempts != nil {
		return s.source().undoing(of.attempts)
	}
	return s.source().actionIn(s.plan.Run.ID)
}

// actionIn returns it with the workspace that the step has in a run.
func (s *stepRun) actionIn(run string) (Action, error) {
	exprs := slices.Collect(maps.Values(s.step.bound(s.h.name).exprs))
	if err := s.lostOutput(exprs...); err != nil {
		return nil, err
	}
	return s.step.action(run, s.h.name, s.values(exprs...), s.secrets, s.explainMissing)
}

// pause waits before the next attempt, unless the run is ending. It reports whether
// there is a next attempt.
func (s *stepRun) pause(ctx context.Context, wait time.Duration) bool {
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	if s.Stop != nil {
		done := make(chan struct{})
		defer func() { cancel(); <-done }()
		go func() {
			defer close(done)
			select {
			case <-s.Stop:
				cancel()
			case <-waiting.Done():
			}
		}()
	}
	err := s.Sleep(waiting, wait)
	return err == nil && !s.halted(ctx)
}

// attempts tries the step until it succeeds or has no retries left.
func (s *stepRun) attempts(ctx context.Context, bound *boundStep, action Action) {
	retry := s.step.Retry
	maxPause := float64(max(retry.MaxDelay, retry.Delay))
	pause := min(float64(retry.Delay), maxPause)
	for s.attempt = 1; ; s.attempt++ {
		done, res, err := s.once(ctx, action)
		if err == nil && bound.until != nil {
			err = s.source().until(bound.until, done && !res.Unchanged, res)
			if err != nil && s.step.spec.Rollback() == NotReverted { // a command has to run again for a new result
				next, failed := s.newAction()
				if failed == nil {
					action = next
				}
			}
		}
		if err == nil {
			s.succeed(done, res)
			return
		}
		if s.attempt >= retry.Attempts || ctx.Err() != nil || s.halted(ctx) {
			s.h.aborted = ctx.Err() != nil // it was cancelled while running
			s.fail(ctx, err, res)
			return
		}
		wait := time.Duration(pause)
		if retry.Jitter > 0 {
			wait -= time.Duration(pause * retry.Jitter * s.Rand())
		}
		s.event(Event{Kind: StepRetry, Attempt: s.attempt, Error: err.Error(), CutOff: s.cutOff(ctx, err), Until: s.Now().Add(wait).UTC(),
			Message: fmt.Sprintf("attempt %d of %d failed, next in %s", s.attempt, retry.Attempts, wait.Round(time.Millisecond))})
		if !s.pause(ctx, wait) {
			s.h.aborted = ctx.Err() != nil
			s.fail(ctx, err, res)
			return
		}
		pause = min(pause*retry.Backoff, maxPause)
	}
}

func (s *stepRun) until(e *language.Expression, changed bool, res Result) error {
	env := s.values(e)
	st := StatusOK
	if changed {
		st = StatusChanged
	}
	steps := maps.Clone(env["steps"].(map[string]any))
	steps[s.step.documentID] = stepValues(s.step.spec, &stepResult{status: st, outputs: res.Outputs, noticed: res.Noticed})
	env["steps"] = steps
	ok, err := e.EvalBool(env)
	if err == nil && !ok {
		err = fmt.Errorf("until %q is false", e.Text)
	}
	return err
}

func (s *stepRun) succeed(changed bool, res Result) {
	if changed && !res.Unchanged {
		s.end(StatusChanged, Event{Kind: StepChanged, Done: res.Done, Attempt: s.attempt}, res)
		return
	}
	s.end(StatusOK, Event{Kind: StepOK, Done: res.Done, Attempt: s.attempt, Void: changed && s.attempt == 1}, res)
}

// once runs Check, logs the intent, runs Apply, and runs Check again.
func (s *stepRun) once(ctx context.Context, action Action) (changed bool, res Result, err error) {
	if s.step.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.step.Timeout)
		defer cancel()
	}
	defer func() {
		if p := recover(); p != nil { // a bug must not prevent the rollback
			err = fmt.Errorf("internal error in action %s: %v", s.step.Action, p)
		}
		if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			err = &timeoutError{s.step.Timeout, err}
		}
	}()
	ctx = s.reportWaiting(ctx)
	host := &recorder{Host: s.machine().conn, s: s}
	probe := readOnly{host}
	res, err = action.Check(ctx, probe)
	if locker, ok := action.(RunLocker); ok && err == nil {
		res, err = s.acquire(ctx, locker)
		return false, res, err
	}
	if err != nil || len(res.Changes) == 0 {
		return s.wasApplied(), res, err
	}
	applier, ok := action.(Applier)
	if !ok {
		return false, res, fmt.Errorf("%s cannot make changes, but returned some: %s", s.step.Action, describe(res.Changes))
	}
	if err := ctx.Err(); err != nil { // otherwise the log could not tell that nothing was done
		return false, res, err
	}
	s.intent = res.Changes
	s.event(Event{Kind: StepIntent, Changes: res.Changes, Attempt: s.attempt})
	if err := s.eventLogErr(); err != nil && !s.reverting {
		return false, res, err
	}
	first, dirty := s.applied() == nil, s.h.dirty
	s.markApplied(applier)
	if err := applier.Apply(ctx, host); err != nil {
		return false, res, err
	}
	res, err = action.Check(ctx, probe)
	if err == nil && res.Unchanged && first {
		s.h.applied, s.h.dirty = s.h.applied[:len(s.h.applied)-1], dirty // there is nothing to revert
	}
	if err == nil && len(res.Changes) > 0 {
		err = fmt.Errorf("applied, but still not as expected: %s", describe(res.Changes))
	}
	return true, res, err
}

// timeoutError is the error of a step that has reached its timeout.
type timeoutError struct {
	after time.Duration
	err   error
}

func (e *timeoutError) Error() string {
	text := fmt.Sprintf("timed out after %s: %v", e.after, e.err)
	return strings.TrimSuffix(text, ": "+context.DeadlineExceeded.Error())
}

func (e *timeoutError) Unwrap() error { return e.err }

// markApplied records, before Apply, that the step may have changed the host.
func (s *stepRun) markApplied(a Applier) {
	if known := s.applied(); known == nil {
		s.h.applied = append(s.h.applied, &appliedStep{step: s.step, action: a})
	} else if known.action == nil {
		known.action = a
	}
	if s.step.spec.effect(a) == Changes {
		s.h.dirty = true
	}
}

// applied returns what this run or earlier attempts have applied with the step, or nil.
func (s *stepRun) applied() *appliedStep {
	if i := slices.IndexFunc(s.h.applied, func(a *appliedStep) bool { return a.step == s.step }); i >= 0 {
		return s.h.applied[i]
	}
	return nil
}

// wasApplied reports whether this run has applied the step.
func (s *stepRun) wasApplied() bool {
	a := s.applied()
	return a != nil && a.action != nil
}

// appliedNothing reports whether Apply was called, but changed nothing that has to be undone: the
// step is harmless, or its command could not be started.
func (s *stepRun) appliedNothing() bool {
	return slices.ContainsFunc(s.h.applied, func(a *appliedStep) bool { return a.step == s.step && s.step.spec.effect(a.action) == Waits })
}

// describe lists changes briefly.
func describe(changes []Change) string {
	const limit = 4
	var parts []string
	for i, c := range changes {
		if i == limit {
			parts = append(parts, fmt.Sprintf("and %d more", len(changes)-limit))
			break
		}
		text := c.Subject
		if c.From != "" {
			text += " is " + c.From
		}
		if c.To != "" {
			text += ", want " + c.To
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, "; ")
}
