package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"certbook/schema/display"
)

// This file has what a run does with the verdicts of [Plan.Remaining].

// stand ends a step whose earlier result stands.
func (s *stepRun) stand(ctx context.Context) {
	first := s.plan.past.results[s.h.name][s.step.ID]
	s.precedent.verdict, s.stands = stands, true
	s.end(StatusSkipped, Event{Kind: StepSkipped, Message: "done by the run that this one resumes"}, Result{Findings: s.precedent.findings, Postponed: first.postponed})
	if s.stands = false; first.tolerated && !s.plan.Run.Plan { // that run may have ended before it had reverted the step
		s.undoOwn(ctx)
	}
}

// settle ends a command that has had its effect, as the user says.
func (s *stepRun) settle() {
	const reason = "done by the run that this one resumes, as --done says"
	logged, _ := s.plan.past.results[s.h.name][s.step.ID].outputs.(map[string]any)
	if s.plan.Run.Plan {
		s.end(StatusSkipped, Event{Kind: StepSkipped, Message: reason}, Result{})
	} else {
		s.end(StatusChanged, Event{Kind: StepChanged, Message: reason, Outputs: logged}, Result{})
	}
	r := &stepResult{status: StatusChanged}
	if s.step.spec.Outputs != nil {
		r.outputs = logged
	}
	s.setResult(r)
}

// overall returns the result of a step in the whole operation, given that in this run.
func (s *stepRun) overall(r *stepResult, res Result) *stepResult {
	first := s.plan.past.results[s.h.name][s.step.ID]
	switch verdict := s.precedent.verdict; {
	case verdict == stands, verdict == askAgain && r.tolerated:
		return first
	case verdict == askAgain && (r.status == StatusOK || r.status == StatusChanged):
		return s.firstResult(res)
	case verdict == askAgain && r.status != StatusFailed: // a plan could not ask
		logged, _ := first.outputs.(map[string]any)
		if missing, _ := s.reads().missing(s.step, logged); !missing {
			return first
		}
	case r.status == StatusOK && len(s.precedent.applied) > 0:
		r.status = StatusChanged
	}
	return r
}

// hold handles a failure that is due to the interruption, not to what the play has done: nothing
// is rolled back, and the error says how to continue. It returns other errors as they are.
func (s *stepRun) hold(ctx context.Context, err error) error {
	lost, isLost := errors.AsType[*lostError](err)
	switch {
	case s.step.Warns, s.step.original != nil, ctx.Err() != nil:
	case errors.As(err, new(*ObsoleteError)):
		s.h.held = true
	case isLost:
		s.h.held, s.stands = true, true
		return display.Errorf("%w; to run that step again and continue with its new output: %s", err, s.plan.resumeWith(s.Lock.Flag, "--again", lost.host+"/"+lost.step))
	case s.precedent.verdict == askAgain && s.step.ownGate():
		return display.Errorf("%w; it had passed before; if it only fails because of what the run has done since: %s", err, s.plan.resumeWith(s.Lock.Flag, "--done", s.h.name+"/"+s.step.ID))
	}
	return err
}

// ownGate reports whether a document, not the action, says what the step checks.
func (s *PlannedStep) ownGate() bool { return s.spec.Anywhere || s.spec.Program != "" }

// adopt makes what earlier attempts have applied in a play part of this run's rollback.
func (x *execution) adopt(p *PlannedPlay, h *hostState) {
	h.entered = append(h.entered, p.Name)
	if !x.plan.past.plays[[2]string{p.Name, h.name}].revertible {
		return
	}
	for _, step := range stepsOn(h.name, p.Steps) {
		if before := x.plan.past.steps[[2]string{h.name, step.ID}]; len(before.applied) > 0 {
			h.applied = append(h.applied, &appliedStep{step: step, earlier: before.applied, final: before.stuck})
		}
	}
}

// caughtUp reports whether the run has come as far on a host as earlier attempts. Until then their
// changes are not rolled back: a gate before them may just have said that the host must not be
// touched.
func (x *execution) caughtUp(h *hostState) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return !h.held && !slices.ContainsFunc(h.applied, func(a *appliedStep) bool { return !a.final && h.results[a.step.ID] == nil })
}

// keepsChanges reports whether earlier attempts have changed a host in a play whose steps this run
// has not adopted.
func (x *execution) keepsChanges(h *hostState) bool {
	return slices.ContainsFunc(x.plan.Plays, func(p PlannedPlay) bool {
		at := x.plan.past.plays[[2]string{p.Name, h.name}]
		return at.changed && (!at.revertible || !slices.Contains(h.entered, p.Name))
	})
}

// inherit makes the changes of earlier attempts count in the outcome of this run.
func (x *execution) inherit() {
	for at, play := range x.plan.past.plays {
		switch h := x.hosts[at[1]]; {
		case !play.changed || x.plan.Run.Plan:
		case h != nil && !slices.Contains(x.others, h):
			h.dirty = true
		default:
			x.changedElsewhere = true
		}
	}
}

// closeOpen runs finally of the plays that an earlier attempt has left open, and that this run has
// not reached.
func (x *execution) closeOpen(ctx context.Context) {
	for i := range x.plan.Plays {
		p := &x.plan.Plays[i]
		open := slices.DeleteFunc(p.Hosts(), func(name string) bool {
			return !x.plan.past.plays[[2]string{p.Name, name}].open || slices.Contains(x.hosts[name].entered, p.Name) || x.hosts[name].conn == nil
		})
		if len(open) > 0 && !x.plan.Run.Plan {
			x.each(open, func(h *hostState) { x.connect(ctx, p, h) })
			x.conclude(ctx, p, open)
		}
	}
}

// recall returns the action of a step that an earlier attempt has applied. Its arguments come from
// the documents, as always.
func (s *stepRun) recall(a Attempt) (Applier, error) {
	action, err := s.actionIn(a.Run)
	if blank, ok := s.step.spec.New(Workspace{}).(Restorer); ok && err != nil && len(a.Replaced) > 0 {
		return blank, nil // the host knows which files it has replaced
	}
	applier, _ := action.(Applier)
	return applier, err
}

// takeBack undoes what earlier attempts have done with the step, the last one first.
func (s *stepRun) takeBack(ctx context.Context, h Host, action Applier, attempts []Attempt) error {
	switch action := action.(type) {
	case Restorer:
		var errs []error
		for _, a := range slices.Backward(attempts) {
			a.Step = s.step.workspace
			a.secrets = s.secrets
			errs = append(errs, action.Restore(ctx, h, a))
		}
		return errors.Join(errs...)
	case Undoer:
		return action.Revert(ctx, h)
	case Reverter:
		return fmt.Errorf("%s cannot undo what another run has done", s.step.Action)
	}
	return nil
}
