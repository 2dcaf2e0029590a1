package engine

import (
	"context"
	"slices"
)

// A run whose restarts are switched off may replace a file, fail to verify that it is in use, and roll back. This file
// refuses such a run, and its plan, before the first change.

// checkOmittedRestarts fails a host if a verification in the remaining plays needs a restart that no step can make.
// In doubt, the run goes on.
func (x *execution) checkOmittedRestarts(ctx context.Context, plays []PlannedPlay, h *hostState) {
	steps := x.remainingSteps(plays, h)
	if !slices.ContainsFunc(steps, (*stepRun).omitsRestart) || !slices.ContainsFunc(steps, (*stepRun).verifiesUse) {
		return
	}
	f := steps[0].newForesight(steps)
	defer f.forget()
	var firstWriter *stepRun
	for _, s := range steps {
		bound := s.step.bound(h.name)
		f.probe.Probe = s.recorder()
		switch {
		case s.step.spec.Postpones && f.check(ctx, s) == nil && f.result(s).postponed != "":
			return
		case firstWriter != nil && s.verifiesUse():
			mayBeRestarted := s.play != firstWriter.play && x.hasOpaqueSteps(plays)
			if runs, _ := f.wouldRun(ctx, s); !runs || mayBeRestarted || !s.plan.Run.Plan && s.waitsForItsPlay(&plays[0]) {
				continue
			}
			if err := bound.useVerifier.Rehearse(ctx, s.readOnly(f.probe)); err != nil {
				s.refuse(ctx, err)
				return
			}
		case x.isOpaque(s.step) || bound.effect == Waits || len(bound.mayRestart) > 0: // A wait may be for a person.
			if firstWriter == nil {
				continue // A restart at this point would come too early.
			}
			if runs, err := f.wouldRun(ctx, s); runs || err != nil {
				return
			}
		case bound.effect == Changes:
			writes := f.check(ctx, s) == nil && len(f.result(s).changes) > 0
			if writes && firstWriter == nil {
				firstWriter = s
			}
		}
	}
}

// omitsRestart reports whether the step's action can restart a process, but does not with its arguments.
func (s *stepRun) omitsRestart() bool {
	bound := s.step.bound(s.h.name)
	return bound.startChecker != nil && len(bound.mayRestart) == 0
}

// verifiesUse reports whether the step fails its host while a process uses an old file.
func (s *stepRun) verifiesUse() bool {
	return s.step.bound(s.h.name).useVerifier != nil && !s.step.Warns && !s.step.Once
}

// isOpaque reports whether a step may cause a restart without saying so, as a command, a plugin or any hook may.
func (x *execution) isOpaque(step *PlannedStep) bool {
	isHook := x.FromOverlay != nil && x.FromOverlay(step.ID, step.Action)
	isPlugin := step.spec.Program != ""
	actsOnAnyMachine := step.spec.Anywhere && step.spec.Verb != ""
	return isHook || isPlugin || step.isCommand() || actsOnAnyMachine
}

// hasOpaqueSteps also looks at the steps that run between two plays of a host: in finally, or on other hosts.
func (x *execution) hasOpaqueSteps(plays []PlannedPlay) bool {
	return slices.ContainsFunc(plays, func(play PlannedPlay) bool {
		steps := slices.Concat(play.Steps, play.Finally)
		return slices.ContainsFunc(steps, func(step PlannedStep) bool { return x.isOpaque(&step) })
	})
}
