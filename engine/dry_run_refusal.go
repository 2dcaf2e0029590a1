package engine

import (
	"context"
	"errors"
	"maps"
	"slices"
)

// After a planned change, a plan cannot rely on most errors of later steps. This file finds those on which it can,
// so that a mistake in a step does not wait for the run, and roll a renewal back.

// refusal is an error of Check that stays whatever a run restarts, and whichever other files it writes.
type refusal interface {
	error

	// DependsOn returns the paths whose change may mend it. There are none if only other arguments can. A path
	// that ends with a slash has to be a directory.
	DependsOn() []string
}

// isCertain reports whether a run would have an error of Check too, after the changes of the earlier steps.
func (s *stepRun) isCertain(err error) bool {
	refused, ok := errors.AsType[refusal](err)
	if !ok {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	written := slices.Collect(maps.Keys(s.h.pending))
	if s.step.On != "" { // The steps of any host may have written to that machine.
		written = s.plannedFiles
	}
	// What the same step does on other hosts does not prepare this one.
	mayWriteAnything := slices.ContainsFunc(s.unknownWriters, func(id string) bool { return id != s.step.ID })
	for _, path := range refused.DependsOn() {
		isWritten := func(pending string) bool { return related(path, pending) }
		mayChange := mayWriteAnything || slices.ContainsFunc(written, isWritten)
		if mayChange && !s.isBelowFile(path) {
			return false
		}
	}
	return true
}

// mayBeMended reports whether an error is a refusal about a path that an earlier step of the same host may write.
func (s *stepRun) mayBeMended(err error) bool {
	refused, ok := errors.AsType[refusal](err)
	if !ok {
		return false
	}
	mayWriteAnything := func(earlier *StepReport) bool { return earlier.Status == StatusPending && earlier.Effect == Changes }
	return slices.ContainsFunc(refused.DependsOn(), func(path string) bool {
		isWritten := func(pending string) bool { return related(path, pending) }
		return slices.ContainsFunc(s.h.reports, mayWriteAnything) || slices.ContainsFunc(slices.Collect(maps.Keys(s.h.pending)), isWritten)
	})
}

// recordUnknownFiles records that a step of a plan may write files which it does not name, on any machine.
func (s *stepRun) recordUnknownFiles(status Status, changes []Change) {
	hasNoFile := func(c Change) bool { return c.Path+c.Controller == "" }
	isUnknown := status == StatusPending || status == StatusPlanned && slices.ContainsFunc(changes, hasNoFile)
	if !isUnknown {
		return
	}
	effect := s.step.bound(s.h.name).effect
	mayWrite := (effect == Changes || effect == Prepares) && !s.step.spec.OnlyRestarts
	if mayWrite || s.step.isCommand() {
		s.h.regularFiles = nil
		s.mu.Lock()
		defer s.mu.Unlock()
		s.unknownWriters = appendNew(s.unknownWriters, s.step.ID)
	}
}

// refusalOfArguments returns an error if the step fails whenever it runs, whatever happens before.
func (s *stepRun) refusalOfArguments(ctx context.Context) error {
	if s.hasPendingArguments() {
		return nil
	}
	action, _ := s.newAction() // The condition may be there to keep the step from reading a missing output.
	if !descriptionOf(action).IsCheckedEarly {
		return nil
	}
	_, err := action.Check(ctx, s.readOnly(s.recorder()))
	if refused, ok := errors.AsType[refusal](err); ok && len(refused.DependsOn()) == 0 {
		return err
	}
	return nil
}
