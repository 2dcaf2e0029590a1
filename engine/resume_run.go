package engine

import (
	"context"
	"errors"
	"slices"

	"certbook/engine/internal/resume"
	"certbook/schema/display"
)

// This file has what a resumed run does differently from a new one. It carries out the decisions that
// [Plan.Remaining] has stored in the plan.

// firstResult returns the result that the earlier attempts have given the step.
func (s *stepRun) firstResult() *stepResult { return s.plan.past.results[s.h.name][s.step.ID] }

// skipAsDone ends a step without running it, because its earlier result still holds.
func (s *stepRun) skipAsDone(ctx context.Context) {
	first := s.firstResult()
	s.earlier.verdict = resume.Skip
	s.keepsLoggedResult = true
	skipped := Event{Kind: StepSkipped, Message: "done by the run that this one resumes"}
	s.end(StatusSkipped, skipped, Result{Findings: s.earlier.findings, Postponed: first.postponed})
	s.keepsLoggedResult = false

	// The step has failed with on_error: warn, and its run may have ended before it had reverted the step.
	if first.tolerated && !s.plan.Run.Plan {
		s.revertOwnChanges(ctx)
	}
}

// markDone ends a command without running it, because the user says that it has had its effect.
func (s *stepRun) markDone(ctx context.Context) {
	const reason = "done by the run that this one resumes, as --done says"
	logged, _ := s.firstResult().outputs.(map[string]any)
	if s.plan.Run.Plan {
		s.end(StatusSkipped, Event{Kind: StepSkipped, Message: reason}, Result{})
	} else {
		if action, err := s.newAction(); err == nil {
			s.conclude(ctx, action, true)
		}
		s.end(StatusChanged, Event{Kind: StepChanged, Message: reason, Outputs: logged}, Result{})
	}
	result := &stepResult{status: StatusChanged}
	if s.step.spec.Outputs != nil {
		result.outputs = logged
	}
	s.setResult(result)
}

// resultInOperation returns what expressions see of a step, given its result in this run alone.
func (s *stepRun) resultInOperation(now *stepResult, res Result) *stepResult {
	switch s.earlier.verdict {
	case resume.Skip:
		return s.firstResult()
	case resume.Recheck:
		return s.resultOfRecheck(now, res)
	}
	if now.status == StatusOK && len(s.earlier.applied) > 0 { // An earlier attempt has made the change.
		now.status = StatusChanged
	}
	return now
}

// resultOfRecheck returns what expressions see of a step that was checked again. That is its first result,
// unless the step fails its host now.
func (s *stepRun) resultOfRecheck(now *stepResult, res Result) *stepResult {
	first := s.firstResult()
	switch {
	case now.tolerated:
		return first
	case now.status == StatusOK, now.status == StatusChanged:
		return s.firstResultWithOutputsOf(res)
	case now.status == StatusFailed:
		return now
	}
	// This is a plan, which could not run the step. The first result serves if the log has all that is needed.
	logged, _ := first.outputs.(map[string]any)
	if missing, _ := s.outputReads().missing(s.step, logged); missing {
		return now
	}
	return first
}

// explainResumeFailure recognizes a failure that the interruption has caused, not the work of the play. It
// keeps the host from being rolled back where that would be wrong, and adds to the error how to go on.
// It returns any other error as it is.
func (s *stepRun) explainResumeFailure(ctx context.Context, err error) error {
	inRollback := s.step.original != nil
	if s.step.Warns || inRollback || ctx.Err() != nil {
		return err
	}
	if errors.As(err, new(*ObsoleteError)) {
		s.h.noRollback = true
		return err
	}
	if lost, ok := errors.AsType[*lostOutputError](err); ok {
		s.h.noRollback = true
		s.keepsLoggedResult = true
		command := s.plan.resumeWith(s.Lock.Flag, "--again", lost.host+"/"+lost.step)
		return display.Errorf("%w; to run that step again and continue with its new output: %s", err, command)
	}
	if s.earlier.verdict == resume.Recheck && s.step.isUsersCheck() {
		command := s.plan.resumeWith(s.Lock.Flag, "--done", s.h.name+"/"+s.step.ID)
		return display.Errorf("%w; it had passed before; if it only fails because of what the run has done since: %s", err, command)
	}
	return err
}

// isUsersCheck reports whether a document or a plug-in, not Certbook, says what the step checks.
func (s *PlannedStep) isUsersCheck() bool { return s.spec.Anywhere || s.spec.Program != "" }

// playIsHalfDone reports whether an earlier attempt has left the step's play half done on the host.
func (s *stepRun) playIsHalfDone() bool {
	play := s.plan.past.play(s.h.name, s.play.Name)
	return play.HasChanges || play.OwesFinally
}

// enterPlay notes that a play starts on a host. What earlier attempts have applied in that play becomes
// part of what this run would roll back.
func (x *execution) enterPlay(p *PlannedPlay, h *hostState) {
	h.entered = append(h.entered, p.Name)
	if !x.plan.past.play(h.name, p.Name).Revertible {
		return
	}
	for _, step := range stepsOn(h.name, p.Steps) {
		if earlier := x.plan.past.step(h.name, step.ID); len(earlier.applied) > 0 {
			h.applied = append(h.applied, &appliedStep{step: step, earlier: earlier.applied, final: earlier.revertGaveUp})
		}
	}
}

// mayRollBack reports whether the run has come as far on a host as the earlier attempts. Until then it does
// not roll their changes back: a gate before them may just have said that the host must not be touched.
func (x *execution) mayRollBack(h *hostState) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	notReachedYet := func(a *appliedStep) bool { return !a.final && h.results[a.step.ID] == nil }
	return !h.noRollback && !slices.ContainsFunc(h.applied, notReachedYet)
}

// keepsEarlierChanges reports whether earlier attempts have changed a host in a way that a rollback within
// this run leaves in place.
func (x *execution) keepsEarlierChanges(h *hostState) bool {
	for i := range x.plan.Plays {
		name := x.plan.Plays[i].Name
		play := x.plan.past.play(h.name, name)
		wouldBeReverted := play.Revertible && slices.Contains(h.entered, name)
		if play.HasChanges && !wouldBeReverted {
			return true
		}
	}
	return false
}

// countEarlierChanges makes the changes of earlier attempts count in the outcome of this run.
func (x *execution) countEarlierChanges() {
	if x.plan.Run.Plan {
		return
	}
	for key, play := range x.plan.past.plays {
		if !play.HasChanges {
			continue
		}
		if h := x.hosts[key.Host]; h != nil && !slices.Contains(x.others, h) {
			h.dirty = true
		} else {
			x.changedElsewhere = true
		}
	}
}

// runOwedFinally runs finally of the plays that an earlier attempt has left open, and that this run has
// not reached. Otherwise a node could stay cordoned.
func (x *execution) runOwedFinally(ctx context.Context) {
	if x.plan.Run.Plan {
		return
	}
	for i := range x.plan.Plays {
		p := &x.plan.Plays[i]
		var owed []string
		for _, name := range p.Hosts() {
			h := x.hosts[name]
			missed := x.plan.past.play(name, p.Name).OwesFinally && !slices.Contains(h.entered, p.Name)
			if missed && h.conn != nil {
				owed = append(owed, name)
			}
		}
		if len(owed) > 0 {
			x.forEachHost(owed, func(h *hostState) { x.connect(ctx, p, h) })
			x.endPlay(ctx, p, owed)
		}
	}
}
