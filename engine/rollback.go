package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/schema/display"
)

// This file has the rollback within a run, after a step has failed. rollback_subcommand.go has that of
// 'certbook rollback', which undoes a whole operation later.

// A rollback has more time and more tries than the steps that it reverts, because nothing can repair what it leaves.
const (
	rollbackTimeout = 10 * time.Minute
	reapplyAttempts = 3
	reapplyPause    = 5 * time.Second
)

// rollbackBatch rolls back the hosts of a batch in which one has failed.
func (x *execution) rollbackBatch(ctx context.Context, p *PlannedPlay, batch []string) {
	names := x.hostsToRollBack(p, batch)
	x.keepSharedSteps(p, names)
	cause := errors.New("another host of the batch failed")
	hasFailed := func(name string) bool { return x.hosts[name].err != nil && !x.hosts[name].isAtGate() }
	if !slices.ContainsFunc(batch, hasFailed) {
		cause = gateError{&AttentionError{What: "another host of the batch was held back"}}
	}
	x.revertInOrder(ctx, p, names)
	x.forEachHost(names, func(h *hostState) { x.rollback(ctx, p, h, cause) })
}

// hostsToRollBack returns the hosts of a batch that are rolled back, as on_failure says.
func (x *execution) hostsToRollBack(p *PlannedPlay, batch []string) []string {
	var names []string
	for _, name := range batch {
		h := x.hosts[name]
		switch p.OnFailure {
		case "rollback": // All hosts of the batch are rolled back, or none is.
			if !x.mayRollBack(h) {
				return nil
			}
			names = append(names, name)
		case "isolate":
			if h.err != nil && x.mayRollBack(h) {
				names = append(names, name)
			}
		}
	}
	return names
}

// keepSharedSteps exempts the steps with once from the rollback if other hosts rely on them.
func (x *execution) keepSharedSteps(p *PlannedPlay, rolledBack []string) {
	for _, name := range rolledBack {
		for _, a := range x.hosts[name].applied {
			ranHere := !a.final && x.ranOn[a.step.ID] == name
			if ranHere && x.isReliedOn(p, a.step, rolledBack) {
				a.final = true
				a.shared = true
				x.changedElsewhere = x.changedElsewhere || a.changes()
			}
		}
	}
}

// isReliedOn reports whether a host that is not rolled back has continued with the result of a step with once.
func (x *execution) isReliedOn(p *PlannedPlay, step *PlannedStep, rolledBack []string) bool {
	for _, name := range p.hostsFromBatchOf(rolledBack[0]) {
		failed := x.hosts[name] != nil && x.hosts[name].err != nil
		if failed || slices.Contains(rolledBack, name) {
			continue
		}
		if x.ownResult(name, step.ID).status == StatusSkipped {
			return true
		}
	}
	return false
}

// rollback restores a host to its state before the batch, in this order:
//
//  1. It reverts the applied steps, the last one first.
//  2. It applies each [Follower] again, the first one first, so that processes read the restored files.
//  3. It names the steps that cannot be undone in the host's error.
//
// cause becomes the error of a host that has none of its own.
//
// The first interrupt does not stop it. The second one cancels ctx, and the log then says what was not reverted.
func (x *execution) rollback(ctx context.Context, p *PlannedPlay, h *hostState, cause error) {
	hasWork := slices.ContainsFunc(h.applied, func(a *appliedStep) bool { return !a.final })
	if h.host == nil || !hasWork {
		return
	}
	if h.err == nil {
		h.err = cause
	}
	if x.requireContact(ctx, h) != nil { // Every revert would fail, and a resumed run would repeat those steps.
		if h.dirty {
			h.err = display.Errorf("%w; without its connection and its lock, the host is not rolled back", h.err)
		}
		return
	}
	runOf := func(a *appliedStep) *stepRun {
		s := x.newStepRun(p, a.step, h)
		s.started = x.Now()
		s.reverting = true
		return s
	}
	complete, keptFiles := true, false
	for _, a := range slices.Backward(h.applied) {
		if s := runOf(a); s.rollbackOf(a) == Reverted {
			err := a.revertErr
			if !a.isRevertedInOrder {
				err = s.revert(ctx, a)
			}
			complete = complete && err == nil
			keptFiles = keptFiles || isKept(err)
			leavesFiles := err != nil && !isKept(err) && a.step.savesFiles()
			if leavesFiles && ctx.Err() == nil {
				h.err = display.Errorf("%w; step %s is not rolled back completely: %s", h.err, a.step.ID, strings.ReplaceAll(err.Error(), "\n", "; "))
			}
		}
	}
	for _, a := range h.applied {
		_, follows := a.step.spec.New(Workspace{}).(Follower)
		if keptFiles && runOf(a).hasFailed() {
			continue // It would only fail again, with the same files.
		}
		if follows && !a.final && !runOf(a).reapply(ctx, a) {
			complete = false
		}
	}
	var left []string
	for _, a := range h.applied {
		if runOf(a).rollbackOf(a) == NotReverted {
			left = append(left, fmt.Sprintf("%s (%s%s)", a.step.ID, a.step.Action, onMachine(a.step.On)))
			h.withoutUndo = append(h.withoutUndo, a.step.ID)
		}
	}
	if len(left) > 0 {
		complete = false
		h.err = display.Errorf("%w; the rollback could not undo %s", h.err, strings.Join(left, ", "))
	}
	if !complete {
		h.err = fmt.Errorf("%w", h.err) // If the host had only stopped at a gate, it has failed now.
	}
	h.dirty = !complete || x.keepsEarlierChanges(h) || slices.ContainsFunc(h.applied, (*appliedStep).staysOnHost)
}

// isKept reports whether the error of a Revert only says that the action has left its changes in place on
// purpose, as it does with a valid certificate that has replaced an expired one.
func isKept(err error) bool {
	switch err := err.(type) { //nolint:errorlint // Every branch of a joined error must be looked at.
	case interface{ KeptOnPurpose() }:
		return true
	case interface{ Unwrap() []error }:
		return !slices.ContainsFunc(err.Unwrap(), func(one error) bool { return !isKept(one) })
	case interface{ Unwrap() error }:
		return isKept(err.Unwrap())
	}
	return false
}

// hasFailed reports whether the step has failed on its host.
func (s *stepRun) hasFailed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ownResult(s.h.name, s.step.ID).status == StatusFailed
}

// revertOwnChanges reverts what a step with on_error: warn has done before it failed, if its action can.
func (s *stepRun) revertOwnChanges(ctx context.Context) {
	a := s.applied()
	if a == nil || s.rollbackOf(a) != Reverted {
		return
	}
	if s.revert(ctx, a) != nil {
		a.final = true // A later rollback does not try it again.
		return
	}
	h := s.h
	h.applied = slices.DeleteFunc(h.applied, func(other *appliedStep) bool { return other == a })
	h.dirty = s.dirtyBefore
	if h.dirty && len(a.earlier) > 0 { // The host may only have been dirty because of an earlier attempt of this step.
		h.dirty = s.keepsEarlierChanges(h) || slices.ContainsFunc(h.applied, (*appliedStep).changes)
	}
}

// rollbackOf returns what a rollback does with a step.
func (s *stepRun) rollbackOf(a *appliedStep) Rollback {
	if a.final {
		return NothingToRevert
	}
	if len(a.earlier) == 0 {
		return a.step.spec.rollback(a.action)
	}
	action, err := s.earlierAction(a.earlier)
	if err != nil {
		return NotReverted
	}
	return a.step.spec.rollback(action)
}

// revert undoes what a step has done on the host, and logs how that has ended.
func (s *stepRun) revert(ctx context.Context, a *appliedStep) error {
	action := a.action
	if action == nil {
		action, _ = s.earlierAction(a.earlier) // revertAllAttempts reports the error.
	}
	ctx, cancel := context.WithTimeout(ctx, max(s.timeout(action), rollbackTimeout))
	defer cancel()
	onlyThisStep := !s.reverting
	s.event(Event{Kind: StepReverting, Tolerated: onlyThisStep})
	s.undoing, s.warnings = true, nil
	guards := s.guardsAmong(s.h.applied[:slices.Index(s.h.applied, a)])
	try := func() error {
		s.reconnector.hasActed = true
		return s.revertAllAttempts(s.collectWarnings(ctx), a)
	}
	err := s.watched(ctx, s.step, guards, func() error { return s.reconnector.tryDespiteCuts(ctx, try) })
	cancelled := err != nil && errors.Is(ctx.Err(), context.Canceled)
	if cancelled && onlyThisStep { // The host fails, so that a resumed run reverts the step.
		s.h.err = fmt.Errorf("%s: %w", s.step.ID, ctx.Err())
		s.h.aborted = true
		s.setResult(&stepResult{status: StatusFailed})
		s.event(Event{Kind: RevertFailed, Error: err.Error(), Tolerated: true, CutOff: true})
		return err
	}
	s.endRevert(err)
	return err
}

// revertAllAttempts undoes what this run has done with the step, and then what earlier attempts have.
func (s *stepRun) revertAllAttempts(ctx context.Context, a *appliedStep) (err error) {
	defer s.forgetAllHosts()
	defer s.recoverFromAction(&err) // The other steps are still reverted.
	if own, ok := a.action.(Reverter); ok {
		if err := own.Revert(ctx, s.recorder()); err != nil {
			return err
		}
		_, isCommand := own.(Undoer) // The undo of a command runs once, however often the command has run.
		if isCommand || len(a.earlier) == 0 {
			return nil
		}
	}
	action, err := s.earlierAction(a.earlier)
	if err != nil {
		return err
	}
	return s.revertEarlierAttempts(ctx, s.recorder(), action, a.earlier)
}

// earlierAction returns the action with which the last of some earlier attempts has applied the step. Its
// arguments come from the documents, never from the log.
func (s *stepRun) earlierAction(attempts []Attempt) (Applier, error) {
	last := attempts[len(attempts)-1]
	action, err := s.actionIn(last.Run, s.earlierArgumentValue)
	if err != nil && len(last.Replaced) > 0 {
		// Files can be restored without any arguments, because the host has the list of them.
		if restorer, ok := s.step.spec.New(Workspace{}).(Restorer); ok {
			return restorer, nil
		}
	}
	applier, _ := action.(Applier)
	return applier, err
}

// revertEarlierAttempts undoes what earlier attempts have done with the step, the last one first.
func (s *stepRun) revertEarlierAttempts(ctx context.Context, h Host, action Applier, attempts []Attempt) error {
	switch action := action.(type) {
	case Restorer:
		var errs []error
		for _, attempt := range slices.Backward(attempts) {
			attempt.Step = s.step.workspace
			attempt.secrets = s.secrets
			errs = append(errs, action.Restore(ctx, h, attempt))
		}
		return errors.Join(errs...)
	case Undoer:
		return action.Revert(ctx, h)
	case Reverter:
		return fmt.Errorf("%s cannot undo what another run has done", s.step.Action)
	}
	return nil
}

// reapply applies a Follower again after files were reverted, and reports whether that has succeeded.
func (s *stepRun) reapply(ctx context.Context, a *appliedStep) bool {
	err := s.prepareReapply(ctx, a)
	if err != nil {
		s.endRevert(err)
		return false
	}
	follower := a.action.(Follower)
	recallLoggedState(follower, a.earlier)
	follower.Follow()
	s.action = follower
	attempts := max(a.step.Retry.Attempts, reapplyAttempts)
	for s.attempt = 1; ; s.attempt++ {
		err = s.reconnector.tryDespiteCuts(ctx, func() error {
			_, _, err := s.checkAndApply(ctx, follower)
			return err
		})
		isSecondFailure := s.hasFailed() && s.intent != nil // Another restart would only delay the report.
		isHopeless := isSecondFailure || isLostContact(err)
		triesAgain := err != nil && !isHopeless && s.attempt < attempts && s.Sleep(ctx, reapplyPause) == nil
		if !triesAgain {
			s.endRevert(err)
			return err == nil
		}
	}
}

// prepareReapply tells a Follower what earlier attempts have done with its step.
func (s *stepRun) prepareReapply(ctx context.Context, a *appliedStep) error {
	if a.action == nil {
		var err error
		if a.action, err = s.earlierAction(a.earlier); err != nil {
			return err
		}
	}
	if _, wasReverted := a.action.(Reverter); wasReverted {
		return nil
	}
	return s.revertEarlierAttempts(ctx, s.recorder(), a.action, a.earlier)
}

// endRevert records how the rollback of a step has ended.
func (s *stepRun) endRevert(err error) {
	onlyThisStep := !s.reverting // It has failed with on_error: warn, and the play goes on.
	e := Event{Kind: StepReverted, Attempt: s.attempt, Millis: s.Now().Sub(s.started).Milliseconds(), Tolerated: onlyThisStep}
	e.Warnings = s.warnings
	e.Changes = undoneDespite(err)
	for _, report := range s.h.reports {
		if report.ID == s.step.ID {
			report.Warnings = withNew(report.Warnings, s.warnings)
			report.dropUndone(e.Changes)
		}
	}
	if err == nil {
		s.markReverted(onlyThisStep)
		s.event(e)
		return
	}
	e.Kind = RevertFailed
	e.Error = err.Error()
	e.Kept = isKept(err)
	if !e.Kept {
		s.h.failedUndo = append(s.h.failedUndo, s.step.ID)
	}
	if onlyThisStep { // The host does not fail, so only a finding can tell the user.
		e.Findings = []Finding{{
			What: display.Message("what step %s had changed before it failed could not be undone: %v", s.step.ID, err),
			Cure: display.Message("check what the step does, and undo it by hand"),
		}}
		s.h.addFindings(s.step, StatusFailed, true, e.Findings)
	}
	s.event(e)
}

// markReverted lets expressions and the report see that the step was reverted.
func (s *stepRun) markReverted(onlyThisStep bool) {
	s.mu.Lock()
	result := *s.ownResult(s.h.name, s.step.ID)
	s.mu.Unlock()
	result.reverted = true
	result.tolerated = onlyThisStep
	s.setResult(&result)
	if onlyThisStep { // The report still shows the step as failed.
		return
	}
	for _, report := range s.h.reports {
		if report.ID == s.step.ID {
			report.Status = StatusReverted
			report.Tolerated = false
		}
	}
}
