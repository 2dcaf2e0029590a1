package engine

import (
	"context"
	"errors"
	"slices"
	"sync"

	"certbook/engine/internal/resume"
	"certbook/schema/display"
)

// No rollback can undo a restart, so a step does not stop a process that would not start again. The engine asks the
// step's action twice: on all hosts before the run changes any, and again just before the step's Apply.

// overrulingVariable lets an operator overrule such a refusal. The actions that restart read it, so it works with every
// playbook, whether that declares it or not.
const overrulingVariable = "restart_anyway"

// preparation gets what a restart needs. See [startChecker].
type preparation = func(context.Context, Host) error

// prepareRestart returns an error if the step must not make its changes, because a process would not start again.
func (s *stepRun) prepareRestart(ctx context.Context, action Action, changes []Change) error {
	prepare, err := s.checkStart(ctx, action, s.recorder(), changes)
	if err != nil || prepare == nil {
		return err
	}
	return s.prepare(ctx, prepare)
}

// warnOfRestart is prepareRestart for a plan. That has already failed if a refusal is certain.
func (s *stepRun) warnOfRestart(ctx context.Context, action Action, p Probe, changes []Change) {
	if _, err := s.checkStart(ctx, action, p, changes); err != nil {
		warning := display.Message("step %s fails unless an earlier step fixes this: %v", s.step.ID, err)
		s.warnings = append(s.warnings, warning)
	}
}

func (s *stepRun) checkStart(ctx context.Context, action Action, p Probe, changes []Change) (preparation, error) {
	checker, ok := action.(startChecker)
	if !ok || len(changes) == 0 {
		return nil, nil
	}
	return checker.CheckStart(s.collectWarnings(ctx), s.readOnly(p), changes)
}

func (s *stepRun) prepare(ctx context.Context, prepare preparation) error {
	host := s.recorder()
	host.locking = true // The lock must not record this as a change.
	return prepare(s.collectWarnings(ctx), host)
}

// acts reports whether a step of the play does more than read. The plays that a resumed run or --break-lock adds do not
// count, because nothing may keep them from cleaning up after a crash.
func (p PlannedPlay) acts() bool {
	return slices.ContainsFunc(p.Steps, func(step PlannedStep) bool {
		isCleanUp := step.pos.Source != nil && step.pos.Source.Flag
		return !isCleanUp && slices.ContainsFunc(step.bounds(), func(b *boundStep) bool { return b.effect != Reads })
	})
}

// checkAllRestarts fails each host on which the remaining plays would stop a process that does not start again. If the
// run goes on despite those, it prepares the restarts on the other hosts. It reports whether the run goes on.
//
// What a run restarts may depend on what its first plays find. So it looks again before each play, until it has seen
// all restarts of a host, or has begun to change that host.
func (x *execution) checkAllRestarts(ctx context.Context, plays []PlannedPlay) bool {
	if !plays[0].acts() || x.halted(ctx) || x.places.postponed != "" {
		return true
	}
	names := slices.DeleteFunc(x.plan.HostNames(), func(name string) bool {
		h := x.hosts[name]
		isLost := h.err != nil || h.conn == nil
		return isLost || slices.ContainsFunc(h.reports, (*StepReport).changesHost)
	})

	var mu sync.Mutex
	toPrepare := map[string][]foreseenRestart{}
	x.forEachHost(names, func(h *hostState) {
		x.checkOmittedRestarts(ctx, plays, h)
		if h.err != nil || h.areRestartsChecked {
			return
		}
		restarts, sawAll := foreseeRestarts(ctx, &plays[0], x.stepsUpToLastRestart(plays, h))
		h.areRestartsChecked = sawAll
		mu.Lock()
		defer mu.Unlock()
		toPrepare[h.name] = restarts
	})
	if x.toleratesRefusals(plays) && !x.plan.Run.Plan {
		x.forEachHost(names, func(h *hostState) {
			for _, restart := range toPrepare[h.name] {
				if err := restart.step.prepare(ctx, restart.prepare); err != nil {
					restart.step.refuse(ctx, err)
					return
				}
			}
		})
	}
	return x.toleratesRefusals(plays)
}

// toleratesRefusals reports whether each play goes on without the hosts that it has lost to refusals.
func (x *execution) toleratesRefusals(plays []PlannedPlay) bool {
	for i := range plays {
		if p := &plays[i]; !x.tolerates(p, x.refusalsIn(p)) {
			return false
		}
	}
	return true
}

// refusalsIn returns on how many hosts a step of a play was refused before it began.
func (x *execution) refusalsIn(p *PlannedPlay) (hosts int) {
	for _, h := range x.hosts {
		if h.refusedIn == p {
			hosts++
		}
	}
	return hosts
}

// waitsForItsPlay reports whether the step is not refused yet, while next is the play that begins. A play that goes on
// after a failure only loses its host when it begins, because the plays before it must not lose that host. A plan only
// warns of that, because no run would follow a plan that has failed.
func (s *stepRun) waitsForItsPlay(next *PlannedPlay) bool {
	return s.play.continues() && (s.play != next || s.plan.Run.Plan)
}

// changesHost reports whether the step has changed its host, or may do so according to a plan.
func (s *StepReport) changesHost() bool {
	return s.Effect == Changes && s.Status != StatusOK && s.Status != StatusSkipped
}

// foreseenRestart is a step whose restart has to be prepared.
type foreseenRestart struct {
	step    *stepRun
	prepare preparation
}

// stepsUpToLastRestart returns the steps that some plays have yet to run on a host, as far as they matter to a restart.
func (x *execution) stepsUpToLastRestart(plays []PlannedPlay, h *hostState) []*stepRun {
	steps := x.remainingSteps(plays, h)
	for i, s := range slices.Backward(steps) {
		if s.step.startChecker(h.name) != nil {
			return steps[:i+1]
		}
	}
	return nil
}

// remainingSteps returns the steps that some plays have yet to run on a host, without those in finally.
func (x *execution) remainingSteps(plays []PlannedPlay, h *hostState) (steps []*stepRun) {
	for i := range plays {
		play := &plays[i]
		if !slices.Contains(play.Hosts(), h.name) || slices.Contains(play.ended, h.name) {
			continue
		}
		for _, step := range stepsOn(h.name, play.Steps) {
			verdict := x.plan.past.step(h.name, step.ID).verdict
			if verdict == resume.Skip || verdict == resume.MarkDone || step.Off != "" {
				continue
			}
			steps = append(steps, &stepRun{execution: x, play: play, step: step, h: h, isAhead: true, isBeforePlay: true})
		}
	}
	return steps
}

func (s *stepRun) checksStart() bool { return s.step.startChecker(s.h.name) != nil }

// startChecker returns the step's action as far as it is known, or nil if it checks no restart on the host.
func (s *PlannedStep) startChecker(host string) startChecker {
	bound := s.bound(host)
	if bound == nil || len(bound.mayRestart) == 0 || s.On != "" {
		return nil
	}
	return bound.startChecker
}

// foreseeRestarts asks the steps of one host what they would do, and fails the host if a restart would be refused.
// Otherwise it returns the restarts that have to be prepared.
func foreseeRestarts(
	ctx context.Context, next *PlannedPlay, steps []*stepRun,
) (restarts []foreseenRestart, sawAll bool) {
	if len(steps) == 0 {
		return nil, true
	}
	f := steps[0].newForesight(steps)
	defer f.forget()
	if !f.doubtsAnyStart(ctx) {
		return nil, true
	}
	for _, s := range steps {
		changesHost := s.step.bound(s.h.name).effect == Changes && s.step.On == ""
		if !changesHost && !s.step.spec.Postpones {
			continue
		}
		f.probe.Probe = s.recorder()
		err := f.check(ctx, s)
		result := f.result(s)
		isDecidedInItsTurn := s.step.Warns || s.step.Once // Its failure is tolerated, or its host is not known yet.
		if s.step.startChecker(s.h.name) != nil && !isDecidedInItsTurn && !s.waitsForItsPlay(next) {
			prepare, refused := f.checkStart(ctx, s, err)
			if refused != nil {
				s.refuse(ctx, refused)
				return nil, false
			}
			if prepare != nil {
				restarts = append(restarts, foreseenRestart{s, prepare})
			}
		}
		mayWriteAnything := changesHost && (err != nil || s.writesUnknownFiles(result.changes))
		if mayWriteAnything || result.postponed != "" {
			return restarts, false // Only the run can tell what the later steps will find.
		}
	}
	return restarts, !slices.ContainsFunc(steps, func(s *stepRun) bool { return s.waitsForItsPlay(next) })
}

// doubtsAnyStart reports whether something that the later steps may restart needs a closer look. On most days nothing
// does, and the run saves the time of checking those steps.
func (f *foresight) doubtsAnyStart(ctx context.Context) bool {
	ctx = Recalling(ctx) // Most steps ask the same questions, which the host answers only once.
	return slices.ContainsFunc(f.later, func(s *stepRun) bool {
		checker := s.step.startChecker(s.h.name)
		return checker != nil && checker.MayNotStart(ctx, s.readOnly(f.probe))
	})
}

// checkStart is [stepRun.checkStart] for a later step, whose Check has returned checkErr. A plan also fails for that
// error if it is certain, because it would not get to check a step that depends on the results of other changes.
func (f *foresight) checkStart(ctx context.Context, s *stepRun, checkErr error) (preparation, error) {
	if checkErr == nil {
		return s.checkStart(ctx, s.action, f.probe, f.result(s).changes)
	}
	refused, isRefusal := errors.AsType[refusal](checkErr)
	if !isRefusal || !s.plan.Run.Plan {
		return nil, nil
	}
	for written := range f.probe.pending {
		if slices.ContainsFunc(refused.DependsOn(), func(path string) bool { return related(path, written) }) {
			return nil, nil
		}
	}
	return nil, checkErr
}

// writesUnknownFiles reports whether the step may write files that its changes do not name, as a command or a plugin
// may.
func (s *stepRun) writesUnknownFiles(changes []Change) bool {
	isOpaque := s.step.isCommand() || s.step.spec.Watch != nil
	return len(changes) > 0 && isOpaque && !s.step.spec.OnlyRestarts
}

// refuse fails the host of a step that has not begun.
func (s *stepRun) refuse(ctx context.Context, err error) {
	if ctx.Err() != nil { // The error may only be due to the interrupt.
		return
	}
	s.noteFailure()
	s.h.err, s.h.refusedIn = hostError{withLabel(s.step.ID, err)}, s.play
	s.h.outcome = OutcomeUnchanged
	if s.h.dirty { // An earlier attempt has changed the host.
		s.h.outcome = OutcomePartial
	}
	s.event(Event{Kind: HostFinished, Outcome: s.h.outcome, Error: s.h.err.Error()})
}
