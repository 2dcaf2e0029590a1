package engine

import (
	"context"
	"maps"
)

// rehearser is an action whose Apply can fail for a reason that Check does not look for, such as a missing program.
// A run finds that out by trying, so only a plan pays for the question.
type rehearser interface {
	// Rehearse is called after a Check that has found changes. Its error counts only if it is a [refusal].
	Rehearse(ctx context.Context, p Probe) error
}

// rehearse returns the error that the step is certain to have in a run, or nil.
func (s *stepRun) rehearse(ctx context.Context, action Action, p Probe) error {
	r, ok := action.(rehearser)
	if !ok {
		return nil
	}
	err := r.Rehearse(ctx, readOnly{p})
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
