package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"certbook/schema/display"
)

// fail ends a failed step. With on_error: warn, only the step has failed, not the host.
func (s *stepRun) fail(ctx context.Context, err error, res Result) {
	err = s.hold(ctx, err)
	failed := Event{Kind: StepFailed, Error: err.Error(), Attempt: s.attempt, CutOff: s.cutOff(ctx, err)}
	if s.step.Warns {
		lost := s.lost(ctx)
		if lost == nil {
			failed.Tolerated = true
			s.end(StatusFailed, failed, withFinding(res, Finding{
				What: display.Message("step %s%s has failed: %v", s.step.ID, s.step.place(), err),
				Cure: display.Message("the run continued without it; do now by hand what is still needed, and fix the problem before the next run"),
			}))
			s.stands = false
			s.undoOwn(ctx)
			return
		}
		err = fmt.Errorf("%w; %w", err, lost)
		failed.Error = err.Error()
	}
	s.execution.fail()
	s.h.err = hostError{fmt.Errorf("%s%s: %w", s.step.ID, s.step.place(), err)}
	s.end(StatusFailed, failed, res)
}

// cutOff reports whether an error says nothing about the step: the run was cancelled, or has lost
// the machine on which a command was running.
func (s *stepRun) cutOff(ctx context.Context, err error) bool {
	if ctx.Err() != nil {
		return true
	}
	if !s.wasApplied() || s.step.bound(s.h.name).repeat != RepeatActs || errors.As(err, new(*ExitError)) {
		return false
	}
	lock := s.machine().lock
	return lock != nil && lock.Check(ctx) != nil
}

// hostError is an error that may quote a host. Only its first line begins at the left: others could
// look like advice of Certbook, such as "next: COMMAND".
type hostError struct{ error }

func (e hostError) Error() string { return display.Indent(e.error.Error()) }
func (e hostError) Unwrap() error { return e.error }

func withFinding(res Result, f Finding) Result {
	res.Findings = append(slices.Clone(res.Findings), f)
	return res
}

// lost returns why the run cannot continue on the host, whatever the step's on_error
// says: it was cancelled, its log cannot be written, or the connection or the lock of
// the host is lost.
func (s *stepRun) lost(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := s.eventLogErr(); err != nil {
		return err
	}
	if s.h.lock == nil {
		_, err := s.h.host.Now(ctx)
		return err
	}
	if err := s.h.lock.Check(ctx); err != nil {
		return s.lostLock(s.h, err)
	}
	return nil
}

// undoOwn reverts what a failed step has done, if its action can, and nothing else.
func (s *stepRun) undoOwn(ctx context.Context) {
	for i, a := range slices.Backward(s.h.applied) {
		if a.step != s.step || s.rollbackOf(a) != Reverted {
			continue
		}
		if s.revert(ctx, a) {
			s.h.applied = slices.Delete(s.h.applied, i, i+1)
			s.h.dirty = s.dirtyBefore && (len(a.earlier) == 0 || s.keepsChanges(s.h) || slices.ContainsFunc(s.h.applied, (*appliedStep).changes))
		} else {
			a.final = true // it is not tried again
		}
	}
}
