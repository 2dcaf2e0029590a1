package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"certbook/schema/display"
)

// rollbackBatch rolls back the hosts of a batch in which one has failed, as on_failure says.
func (x *execution) rollbackBatch(ctx context.Context, p *PlannedPlay, names []string) {
	back := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		h := x.hosts[name]
		return !x.caughtUp(h) || p.OnFailure != "rollback" && (p.OnFailure != "isolate" || h.err == nil)
	})
	if p.OnFailure == "rollback" && len(back) < len(names) { // all or none
		return
	}
	for _, name := range back {
		for _, a := range x.hosts[name].applied {
			if !a.final && x.ranOn[a.step.ID] == name && x.reliedOn(p, a, back) {
				a.final, a.shared, x.changedElsewhere = true, true, x.changedElsewhere || a.changes()
			}
		}
	}
	x.each(back, func(h *hostState) { x.rollback(ctx, p, h) })
}

// reliedOn reports whether a host that is not rolled back has continued with the result of a
// step that runs once.
func (x *execution) reliedOn(p *PlannedPlay, a *appliedStep, back []string) bool {
	return slices.ContainsFunc(p.from(back[0]), func(name string) bool {
		h := x.hosts[name]
		return !slices.Contains(back, name) && (h == nil || h.err == nil) && x.ownResult(name, a.step.ID).status == StatusSkipped
	})
}

// rollback restores a host to its state before the batch. It reverts the applied steps
// in reverse order, then checks and applies those that depend on the files they wrote
// (Follower) again, in forward order. The first interrupt does not stop it. The second
// one cancels ctx, and the log then says what was not reverted.
func (x *execution) rollback(ctx context.Context, p *PlannedPlay, h *hostState) {
	if h.host == nil || !slices.ContainsFunc(h.applied, func(a *appliedStep) bool { return !a.final }) {
		return
	}
	if h.err == nil {
		h.err = fmt.Errorf("another host of the batch failed")
	}
	failed := false
	step := func(a *appliedStep) *stepRun {
		return &stepRun{execution: x, play: p, step: a.step, h: h, started: x.Now(), reverting: true}
	}
	for _, a := range slices.Backward(h.applied) {
		if s := step(a); s.rollbackOf(a) == Reverted && !s.revert(ctx, a) {
			failed = true
		}
	}
	for _, a := range h.applied {
		if _, ok := a.step.spec.New(Workspace{}).(Follower); ok && !a.final && !step(a).follow(ctx, a) {
			failed = true
		}
	}
	var left []string
	for _, a := range h.applied {
		if step(a).rollbackOf(a) == NotReverted {
			left = append(left, fmt.Sprintf("%s (%s%s)", a.step.ID, a.step.Action, a.step.place()))
		}
	}
	if len(left) > 0 {
		failed = true
		h.err = display.Errorf("%w; the rollback could not undo %s", h.err, strings.Join(left, ", "))
	}
	h.dirty = failed || x.keepsChanges(h) || slices.ContainsFunc(h.applied, func(a *appliedStep) bool { return a.final && !a.shared && a.changes() })
}

// rollbackOf returns what a rollback does with a step.
func (s *stepRun) rollbackOf(a *appliedStep) Rollback {
	if a.final {
		return NothingToRevert
	}
	if len(a.earlier) == 0 {
		return a.step.spec.rollback(a.action)
	}
	action, err := s.recall(a.earlier[len(a.earlier)-1])
	if err != nil {
		return NotReverted
	}
	return a.step.spec.rollback(action)
}

// revert undoes what a step has done on the host, and reports whether that succeeded.
func (s *stepRun) revert(ctx context.Context, a *appliedStep) bool {
	ctx, cancel := context.WithTimeout(ctx, max(s.step.Timeout, rollbackTimeout))
	defer cancel()
	s.event(Event{Kind: StepReverting, Tolerated: !s.reverting})
	err := s.undo(ctx, a)
	if err != nil && !s.reverting && errors.Is(ctx.Err(), context.Canceled) { // a resumed run does it
		s.h.err, s.h.aborted = fmt.Errorf("%s: %w", s.step.ID, ctx.Err()), true
		s.setResult(&stepResult{status: StatusFailed})
		s.event(Event{Kind: RevertFailed, Error: err.Error(), Tolerated: true, CutOff: true})
		return false
	}
	s.reverted(err)
	return err == nil
}

func (s *stepRun) undo(ctx context.Context, a *appliedStep) (err error) {
	defer func() {
		if p := recover(); p != nil { // the other steps are still reverted
			err = fmt.Errorf("internal error in action %s: %v", s.step.Action, p)
		}
	}()
	host := &recorder{Host: s.machine().conn, s: s}
	if own, ok := a.action.(Reverter); ok {
		_, command := own.(Undoer) // it is undone once, however often it ran
		if err := own.Revert(ctx, host); err != nil || command || len(a.earlier) == 0 {
			return err
		}
	}
	action, err := s.recall(a.earlier[len(a.earlier)-1])
	if err != nil {
		return err
	}
	return s.takeBack(ctx, host, action, a.earlier)
}

// reverted records how the rollback of a step ended. If the play is not rolled back, the
// step alone was reverted, because it has failed with on_error: warn.
func (s *stepRun) reverted(err error) {
	took, alone := s.Now().Sub(s.started).Milliseconds(), !s.reverting
	if err != nil {
		e := Event{Kind: RevertFailed, Error: err.Error(), Attempt: s.attempt, Millis: took, Tolerated: alone}
		if alone {
			e.Findings = []Finding{{
				What: display.Message("what step %s had changed before it failed could not be undone: %v", s.step.ID, err),
				Cure: display.Message("check what the step does, and undo it by hand"),
			}}
			s.h.addFindings(s.step, StatusFailed, true, e.Findings)
		}
		s.event(e)
		return
	}
	s.mu.Lock()
	result := *s.ownResult(s.h.name, s.step.ID)
	s.mu.Unlock()
	result.reverted, result.tolerated = true, alone
	s.setResult(&result)
	for _, r := range s.h.reports {
		if r.ID == s.step.ID && !alone {
			r.Status, r.Tolerated = StatusReverted, false
		}
	}
	s.event(Event{Kind: StepReverted, Attempt: s.attempt, Millis: took, Tolerated: alone})
}

// follow applies a Follower again after files were reverted, with the step's retries.
func (s *stepRun) follow(ctx context.Context, a *appliedStep) bool {
	var err error
	if a.action == nil {
		a.action, err = s.recall(a.earlier[len(a.earlier)-1])
	}
	if _, reverts := a.action.(Reverter); err == nil && !reverts {
		err = s.takeBack(ctx, &recorder{Host: s.machine().conn, s: s}, a.action, a.earlier)
	}
	if err != nil {
		s.reverted(err)
		return false
	}
	f := a.action.(Follower)
	attempts := max(a.step.Retry.Attempts, followAttempts)
	f.Follow()
	for s.attempt = 1; ; s.attempt++ {
		_, _, err := s.once(ctx, f)
		if err != nil && s.attempt < attempts && s.Sleep(ctx, followPause) == nil {
			continue
		}
		s.reverted(err)
		return err == nil
	}
}
