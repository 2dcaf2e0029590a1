package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"certbook/engine/language"
)

// runWithRetries tries the step until it succeeds or has no retries left.
func (s *stepRun) runWithRetries(ctx context.Context, bound *boundStep, action Action) {
	retry := s.step.Retry
	maxDelay := float64(max(retry.MaxDelay, retry.Delay))
	delay := float64(retry.Delay)
	for s.attempt = 1; ; s.attempt++ {
		s.action = action
		applied, res, err := s.watchedTry(ctx, action)
		if err == nil && bound.until != nil {
			err = s.source().checkUntil(bound.until, applied && !res.Unchanged, res)
			if err != nil {
				action = s.actionForNextTry(action)
			}
		}
		if err == nil {
			s.succeed(ctx, applied, res)
			return
		}
		if s.isUnanswered(ctx, err) {
			s.end(StatusFailed, Event{Kind: StepFailed, Error: "not answered", Attempt: s.attempt, CutOff: true, Waits: true}, Result{})
			return
		}
		mayRetry := s.attempt < retry.Attempts && ctx.Err() == nil && !s.halted(ctx)
		if !mayRetry || isPermanent(err) || !s.waitForRetry(ctx, delay, err) {
			s.h.aborted = ctx.Err() != nil
			s.fail(ctx, err, res)
			return
		}
		s.forgetAllHosts() // The next try hopes that something has changed.
		delay = min(delay*retry.Backoff, maxDelay)
	}
}

// isPermanent reports whether an action says of its error that waiting does not help.
func isPermanent(err error) bool {
	var failure interface{ Permanent() bool }
	return errors.As(err, &failure) && failure.Permanent()
}

// actionForNextTry returns the action to try again after until was false. A command remembers that it has
// run, so it takes a new one to get a new result.
func (s *stepRun) actionForNextTry(action Action) Action {
	if !s.step.isCommand() {
		return action
	}
	if next, err := s.newAction(); err == nil {
		return next
	}
	return action
}

// waitForRetry logs that a try has failed, and waits for delay nanoseconds, less the jitter. It reports
// whether the run still goes on after that.
func (s *stepRun) waitForRetry(ctx context.Context, delay float64, failure error) bool {
	retry := s.step.Retry
	wait := time.Duration(delay)
	if retry.Jitter > 0 {
		wait -= time.Duration(delay * retry.Jitter * s.Rand())
	}
	s.event(Event{
		Kind:    StepRetry,
		Attempt: s.attempt,
		Error:   failure.Error(),
		CutOff:  s.cutOff(ctx, failure),
		Until:   s.Now().Add(wait).UTC(),
		Message: fmt.Sprintf("attempt %d of %d failed, next in %s", s.attempt, retry.Attempts, wait.Round(time.Millisecond)),
	})
	return s.sleepUnlessStopped(ctx, wait) == nil && !s.halted(ctx)
}

// sleepUnlessStopped is Runner.Sleep, but also returns early when Runner.Stop is closed.
func (s *stepRun) sleepUnlessStopped(ctx context.Context, wait time.Duration) error {
	sleeping, cancel := context.WithCancel(ctx)
	watcherDone := make(chan struct{})
	go func() {
		defer close(watcherDone)
		select {
		case <-s.Stop:
			cancel()
		case <-sleeping.Done():
		}
	}()
	err := s.Sleep(sleeping, wait)
	cancel()
	<-watcherDone
	return err
}

// checkUntil returns an error unless the expression until is true for the result of the latest try.
func (s *stepRun) checkUntil(until *language.Expression, changed bool, res Result) error {
	result := &stepResult{status: StatusOK, outputs: res.Outputs, unknown: res.Unknown, noticed: res.Noticed}
	if changed {
		result.status = StatusChanged
	}
	env := s.values(until)
	steps := maps.Clone(env["steps"].(map[string]any))
	steps[s.step.documentID] = stepValues(s.step.spec, result)
	env["steps"] = steps
	holds, err := until.EvalBool(env)
	if err == nil && !holds {
		err = fmt.Errorf("until %q is false", until.Text)
	}
	return err
}

// succeed ends a step whose last Check has found nothing left to change.
func (s *stepRun) succeed(ctx context.Context, applied bool, res Result) {
	// After a retry, nobody knows whether one of the failed tries has changed something.
	appliedInVain := applied && s.attempt == 1
	status, e := StatusOK, Event{Kind: StepOK, Done: res.Done, Attempt: s.attempt, Void: appliedInVain}
	if applied && !res.Unchanged {
		removed, warnings := s.removeOldRuns(ctx)
		res.Warnings = slices.Concat(res.Warnings, warnings)
		status, e = StatusChanged, Event{Kind: StepChanged, Done: res.Done, Removed: removed, Attempt: s.attempt}
	}
	if err := s.doubtAboutProblems(ctx, res); err != nil {
		s.h.aborted = ctx.Err() != nil
		s.fail(ctx, err, Result{})
		return
	}
	s.end(status, e, s.withDueWork(ctx, res))
}

// doubtAboutProblems returns an error if a step reports problems, and the run has lost its host or was cancelled. An
// action that puts up with errors cannot tell those from a problem on the host, so it may not have done its work.
func (s *stepRun) doubtAboutProblems(ctx context.Context, res Result) error {
	if len(res.Findings)+len(res.Warnings) == 0 {
		return nil
	}
	machine := s.machine()
	if machine.lock != nil { // The lock ends with the connection.
		return s.stillLocked(ctx, machine, machine.lock.Check)
	}
	_, err := machine.conn.Now(ctx)
	return err
}

// checkAndApply is one try of a step: it runs Check, and if there are changes, makes and verifies them.
// applied says whether this or an earlier try has called Apply.
func (s *stepRun) checkAndApply(ctx context.Context, action Action) (applied bool, res Result, err error) {
	timeout := s.timeout(action)
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	defer func() {
		if p := recover(); p != nil { // A bug in an action must not prevent the rollback.
			err = fmt.Errorf("internal error in action %s: %v", s.step.Action, p)
		}
		if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			err = &timeoutError{timeout, err}
		}
	}()
	ctx = s.reportWaiting(ctx)
	host := s.recorder()
	res, err = s.check(ctx, action, host)
	if taker, ok := action.(noteTaker); ok && err == nil && s.h.lock != nil {
		taker.TakeNotes(ctx, s.h.host)
	}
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
	if err := s.prepareRestart(ctx, action, res.Changes); err != nil {
		return false, res, err
	}
	if err := s.logIntent(ctx, res.Changes); err != nil {
		return false, res, err
	}

	isFirstApply := s.applied() == nil
	wasDirty := s.h.dirty
	s.markApplied(applier)
	if err := s.apply(ctx, applier, host); err != nil {
		return false, res, err
	}
	res, err = s.check(ctx, action, host)
	if err == nil && res.Unchanged && isFirstApply { // There is nothing to revert after all.
		s.h.applied = s.h.applied[:len(s.h.applied)-1]
		s.h.dirty = wasDirty
	}
	if err == nil && len(res.Changes) > 0 {
		err = fmt.Errorf("applied, but still not as expected: %s", describe(res.Changes))
	}
	return true, res, err
}

// logIntent puts on stable storage what the step is about to change. After an error, it must not be changed.
func (s *stepRun) logIntent(ctx context.Context, changes []Change) error {
	if err := ctx.Err(); err != nil { // Once the intent is logged, the log could not tell that nothing was done.
		return err
	}
	s.intent = changes
	warnings := s.warnings // A refusal that was overruled must be in the log even if the run is killed.
	for _, c := range changes {
		warnings = withNew(warnings, c.Warnings)
	}
	s.event(Event{Kind: StepIntent, Changes: changes, Warnings: warnings, Attempt: s.attempt})
	if s.reverting { // An incomplete rollback is worse than one that is not logged.
		return nil
	}
	return s.eventLogErr()
}

// withNew returns a list with those texts that it does not have yet.
func withNew(list, texts []string) []string {
	for _, text := range texts {
		if !slices.Contains(list, text) {
			list = append(slices.Clip(list), text)
		}
	}
	return list
}

// timeoutError is the error of a step that has reached its timeout.
type timeoutError struct {
	after time.Duration
	err   error
}

func (e *timeoutError) Error() string {
	text := fmt.Sprintf("timed out after %s: %v", e.after, e.err)
	jargon := ": " + context.DeadlineExceeded.Error()
	return strings.TrimSuffix(strings.Replace(text, jargon+";", ";", 1), jargon)
}

func (e *timeoutError) Unwrap() error { return e.err }

// markApplied records, before Apply, that the step may have changed the host.
func (s *stepRun) markApplied(a Applier) {
	if known := s.applied(); known == nil {
		s.h.applied = append(s.h.applied, &appliedStep{step: s.step, action: a, intent: s.intent})
	} else if known.action == nil {
		known.action, known.intent = a, s.intent
	}
	if s.step.spec.effect(a) == Changes {
		s.h.dirty = true
	}
}

// applied returns what this run or earlier attempts have applied with the step, or nil.
func (s *stepRun) applied() *appliedStep {
	for _, a := range slices.Backward(s.h.applied) {
		if a.step == s.step {
			return a
		}
	}
	return nil
}

// wasApplied reports whether this run has applied the step.
func (s *stepRun) wasApplied() bool {
	a := s.applied()
	return a != nil && a.action != nil
}

// appliedHarmlessly reports whether Apply was called, but has changed nothing that has to be undone: the
// step is harmless, or its command could not be started.
func (s *stepRun) appliedHarmlessly() bool {
	a := s.applied()
	return a != nil && s.step.spec.effect(a.action) == Waits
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

// waitingInterval is the shortest time between two events about what a step waits for.
const waitingInterval = 2 * time.Second

type waitingKey struct{}

// Waiting says what an action is waiting for, in a few words, so that a user can see it. ctx
// comes from the engine; its deadline is the end of the wait. An action may call it each time
// that it looks: the same words are reported once.
func Waiting(ctx context.Context, what string) {
	if report, ok := ctx.Value(waitingKey{}).(func(string, time.Time)); ok {
		until, _ := ctx.Deadline()
		report(what, until)
	}
}

// reportWaiting returns a context for an action with which Waiting creates events.
func (s *stepRun) reportWaiting(ctx context.Context) context.Context {
	var mu sync.Mutex
	last, at := "", time.Time{}
	return context.WithValue(ctx, waitingKey{}, func(what string, until time.Time) {
		mu.Lock()
		defer mu.Unlock()
		now := s.Now()
		if what == "" || what == last || now.Sub(at) < waitingInterval {
			return
		}
		last, at = what, now
		s.event(Event{Kind: StepWaiting, Message: what, Until: until.UTC(), Attempt: s.attempt})
	})
}
