package engine

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"time"

	"certbook/engine/internal/resume"
	"certbook/internal/contract"
	"certbook/schema"
	"certbook/schema/display"
)

// This file repeats the work that a lost connection has cut off. Such a repetition is none of the step's retries.

// maxCuts is how often the same work may be cut off. After that, it is taken for the cause.
const maxCuts = 5

// tryDespiteCuts calls try, which does the work of the step or of its rollback. If the connection is lost meanwhile, it
// reconnects and calls try again, unless a resumed run would ask before that.
func (s *stepRun) tryDespiteCuts(ctx context.Context, try func() error) error {
	if s.step.placed.Opens() && s.inFinally() { // Such a step only looks at the results of others.
		return try()
	}
	warnings := s.warnings
	needsRepair := false
	for cuts := 1; ; cuts++ {
		if err := s.awaitMachines(ctx); err != nil {
			s.h.noRollback = s.h.noRollback || s.halted(ctx) // Ctrl-C rolls nothing back, not even the rest of the batch.
			return err
		}
		wasCut, stalls := s.watchContact(ctx, s.machine()), s.stalls(s.machine())
		s.hasActed = false
		s.hasPassedLock.Store(false)
		var err error
		if needsRepair {
			err = s.repair(ctx)
		}
		if err == nil {
			err = try()
		}
		if isLostContact(err) && !s.hasPassedLock.Load() { // The check of the lock has kept the first change from starting.
			s.hasActed = false
		}
		err = s.markLostContact(ctx, err)
		if ctx.Err() != nil || !s.isSpoiled(ctx, err, wasCut, stalls) {
			return err
		}
		if err := s.allowRepetition(ctx, cuts, err); err != nil {
			return err
		}
		needsRepair = needsRepair || s.hasActed && s.leavesFilesHalfDone()
		s.warnings = warnings
		s.forgetAllHosts()
	}
}

// isSpoiled reports whether the result of a try says nothing about the step, because a connection was lost. That is so
// even after a success, since an action may take a failed request for a missing file.
func (s *stepRun) isSpoiled(ctx context.Context, err error, wasCut func() bool, stallsBefore int) bool {
	commandHasEnded := s.runsCommand() && (err == nil || errors.As(err, new(*ExitError)))
	isFinal := commandHasEnded || s.holdsRunLock || s.hasActed && s.step.asks()
	if isFinal {
		return false
	}
	missesOwnHost := isLostContact(err) && s.mayReconnect(s.h) && s.h.knownLoss(ctx) != nil
	waitedTooLong := s.hasWaitedForPeer.Swap(false) && err != nil
	if wasCut() || missesOwnHost || waitedTooLong {
		return true
	}
	// A silence that the connection has survived may have used up the time of a check. That gets one more try.
	failedInSilence := err != nil && s.stalls(s.machine()) > stallsBefore
	return failedInSilence && !s.wasCutOff && s.step.definition(s.h.name).ReadOnly
}

// allowRepetition returns an error if a try that was cut off must not be repeated. failure may be nil.
func (s *stepRun) allowRepetition(ctx context.Context, cuts int, failure error) error {
	machine := s.machine()
	failure = cmp.Or(failure, display.Errorf("the connection to %s was lost", machine.name))
	if cuts == maxCuts {
		return machine.contact.giveUp(display.Errorf("%w; this has happened %d times during the step, which may be the cause", failure, cuts))
	}
	s.wasCutOff = true
	if !s.hasActed {
		return nil
	}
	definition, isApplied := s.definitionOfWork()
	if definition.ReadOnly {
		return nil
	}
	s.mu.Lock()
	losses := s.replay.state().step(s.h.name, s.step.ID).losses + 1
	s.mu.Unlock()
	canEndFirstCopy := machine.lock != nil
	if canEndFirstCopy && resume.MayRepeat(definition, isApplied, max(losses, s.cutChanges+1)) {
		s.cutChanges++
		s.isRepeatDue = true
		return nil
	}
	return lostContactError{s.stopForQuestion(ctx, failure)}
}

// stopForQuestion ends the command of a step that is not repeated, if it can reach the machine. Otherwise that could
// still have its effect after the user has looked for it. It returns the error of the step.
func (s *stepRun) stopForQuestion(ctx context.Context, failure error) error {
	machine := s.machine()
	patience := s.reconnectTime(machine)
	isStillNeeded := s.undoing || s.reverting || s.step.original.isUndo() || machine != s.h
	if !isStillNeeded { // The host is left as a crash would leave it, so there is nothing to wait for.
		patience = 0
		defer func() { _ = machine.contact.giveUp(display.Errorf("the connection to %s was lost", machine.name)) }()
	}
	if machine.lock == nil {
		return failure
	}
	if s.regainContact(ctx, machine, patience) != nil {
		return display.Errorf("%w; the host ends it within a minute, so wait that long before you check its effect", failure)
	}
	return display.Errorf("the connection to %s was lost during this step, which no longer runs, and may not be safe to repeat", machine.name)
}

// runsCommand reports whether the step is a command, or the undo of one.
func (s *stepRun) runsCommand() bool { return s.step.own == nil && s.source().step.isCommand() }

// definitionOfWork describes the step, or the one that it undoes, for package resume.
func (s *stepRun) definitionOfWork() (definition resume.Definition, isApplied bool) {
	step := s.source().step
	definition = step.definition(s.h.name)
	definition.IsRoutine = definition.IsRoutine || s.inFinally() // A resumed run does not suspect those steps either.
	if s.step.original.isUndo() {                                // A rollback is resumed by repeating it, and that runs an undo again without asking.
		definition.IsRoutine, definition.ActsEachTime = true, false
	}
	return definition, step.bound(s.h.name).effect == Changes
}

// awaitMachines waits until the run has the step's host and the machine on which the step runs.
func (s *stepRun) awaitMachines(ctx context.Context) error {
	if !s.runsWithoutHost() {
		err := s.regainContact(ctx, s.h, s.patience(s.h))
		if s.inFinally() && cmp.Or(err, s.h.knownLoss(ctx)) != nil {
			return lostContactError{display.Errorf("it waits for the resume, because the run has lost %s", s.h.name)}
		}
		if err != nil {
			return err
		}
	}
	if err := s.regainContact(ctx, s.machine(), s.patience(s.machine())); err != nil {
		return err
	}
	if s.isRepeatDue { // A resumed run counts these events, so that the step gets no further try there.
		s.isRepeatDue = false
		s.event(Event{Kind: StepRetry, Attempt: s.attempt, CutOff: true, Lost: true, Message: "it was cut off, and begins again"})
	}
	return nil
}

// patience returns how long the step waits for a lost host: ssh.reconnect, or its argument within if that is longer.
func (s *stepRun) patience(h *hostState) time.Duration {
	var within schema.Duration
	if s.action != nil && !s.step.isCommand() {
		if field := reflect.Indirect(reflect.ValueOf(argumentsOf(s.action))).FieldByName("Within"); field.IsValid() {
			within, _ = reflect.TypeAssert[schema.Duration](field)
		}
	}
	return max(s.reconnectTime(h), within.Std())
}

// leavesFilesHalfDone reports whether a cut may leave something of the step that its Check does not see.
func (s *stepRun) leavesFilesHalfDone() bool {
	_, canRepair := s.plan.registry[contract.RepairAction]
	return canRepair && s.step.On == "" && !s.runsCommand() && s.bound().effect != Waits
}

// repair does what a resumed run begins with. For example, it restores a key that was replaced without its certificate.
func (s *stepRun) repair(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, rollbackTimeout)
	defer cancel()
	action := s.plan.registry[contract.RepairAction].New(Workspace{Run: s.plan.Run.ID})
	return s.apply(ctx, action.(Applier), s.recorder())
}

// despiteCuts calls do, and calls it again if it has failed because the connection to a host was lost. It is for work
// outside of a try, which must be safe to repeat.
func (x *execution) despiteCuts(ctx context.Context, h *hostState, patience time.Duration, do func() error) error {
	for cuts := 1; ; cuts++ {
		if err := x.regainContact(ctx, h, patience); err != nil {
			return err
		}
		wasCut := x.watchContact(ctx, h)
		if err := do(); err == nil || cuts == maxCuts || !wasCut() {
			return err
		}
	}
}
