package engine

import (
	"context"
	"maps"
	"slices"
)

// rehearse returns the error that the step is certain to have in a run, or nil.
func (s *stepRun) rehearse(ctx context.Context, action Action, p Probe) error {
	r, ok := action.(rehearser)
	if !ok {
		return nil
	}
	err := r.Rehearse(ctx, s.readOnly(p))
	if !s.isCertain(err) {
		return nil
	}
	return err
}

// pendingFiles returns the steps that would write the host's files before this step, by path. An action for
// certificates knows that a key is replaced with its certificate. An action for any host has to be told.
func (s *stepRun) pendingFiles() map[string]string {
	isForAnyHost := s.step.spec.Scope == ScopeAnyHost || s.step.spec.Scope == ScopeAnyHostAsRoot
	if !isForAnyHost {
		return s.h.pending
	}
	all := map[string]string{}
	for _, earlier := range s.h.reports {
		for _, change := range earlier.Changes {
			for _, file := range change.Also {
				all[file] = earlier.ID
			}
		}
	}
	maps.Copy(all, s.h.pending)
	return all
}

// programChecker is a Machine whose Lock refuses a host that lacks a program.
type programChecker interface {
	// CheckPrograms returns that error, and changes nothing.
	CheckPrograms(ctx context.Context) error
}

// rehearseLocks fails the hosts of a plan on which a run could not begin, and reports whether there is none.
func (x *execution) rehearseLocks(ctx context.Context) bool {
	names := slices.DeleteFunc(x.plan.machines(), x.plan.isController)
	x.forEachHost(names, func(h *hostState) {
		machine, ok := h.conn.(programChecker)
		if !ok || h.dialErr != nil {
			return
		}
		if err := machine.CheckPrograms(ctx); err != nil && ctx.Err() == nil {
			h.err, h.outcome = err, OutcomeUnchanged
			x.emit(Event{Kind: HostFinished, Host: h.name, Outcome: h.outcome, Error: err.Error()})
		}
	})
	return x.failures(names) == 0
}
