package engine

import (
	"context"
	"slices"
	"sync"
)

// This file has the check before the first change. It goes once through the remaining steps of each host, and refuses
// a run, or its plan, for what a rollback could not mend or would only waste:
//
//   - A step would stop a process that does not start again. No rollback can undo a restart, so the step's action is
//     asked once more just before its Apply (run_loop.go).
//   - A step would fail to verify that a new file is in use, because the restarts are switched off.
//
// In doubt, the run goes on. A refused host counts as a failure of its play, as on_failure and max_failures say.

// overrulingVariable lets an operator overrule the refusal of a restart. The actions that restart read it, so it works
// with every playbook, whether that declares it or not.
const overrulingVariable = "restart_anyway"

// checkBeforeChanges fails each host on which a step of the remaining plays would be refused. If the run goes on
// despite those, it prepares the restarts on the other hosts. It reports whether the run goes on.
//
// What a run does may depend on what its first plays find. So it looks again before each play, until it has begun to
// change a host.
func (x *execution) checkBeforeChanges(ctx context.Context, plays []PlannedPlay) bool {
	if !plays[0].acts() || x.AskGates || x.halted(ctx) || x.places.postponed != "" {
		return true
	}
	names := slices.DeleteFunc(x.plan.HostNames(), func(name string) bool {
		h := x.hosts[name]
		isLost := h.err != nil || h.conn == nil
		return isLost || slices.ContainsFunc(h.reports, (*StepReport).changesHost)
	})

	if !x.checkRoots(ctx, plays, names) {
		return false
	}

	var mu sync.Mutex
	toPrepare := map[string][]foreseenRestart{}
	x.forEachHost(names, func(h *hostState) {
		restarts := x.checkHostBeforeChanges(ctx, plays, h)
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

// acts reports whether a step of the play does more than read. The plays that a resumed run or --break-lock adds do not
// count, because nothing may keep them from cleaning up after a crash.
func (p PlannedPlay) acts() bool {
	return slices.ContainsFunc(p.Steps, func(step PlannedStep) bool {
		isCleanUp := step.pos.Source != nil && step.pos.Source.Flag
		return !isCleanUp && slices.ContainsFunc(step.bounds(), func(b *boundStep) bool { return b.effect != Reads })
	})
}

// changesHost reports whether the step has changed its host, or may do so according to a plan.
func (s *StepReport) changesHost() bool {
	return s.Effect == Changes && s.Status != StatusOK && s.Status != StatusSkipped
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

// foreseenRestart is a step whose restart has to be prepared.
type foreseenRestart struct {
	step    *stepRun
	prepare preparation
}

// earlyCheck is the check before the first change, on one host. Its two questions share one pass through the steps,
// because each must see the forecast as it is at the step in question.
type earlyCheck struct {
	*foresight
	plays []PlannedPlay // The first of these is about to begin.

	// These fields are for the question whether a process would start again.
	doubtful []*stepRun // the steps up to the last restart; none if no restart is in doubt
	restarts []foreseenRestart

	// These fields are for the question whether a verification would fail.
	lacksRestart bool     // A step verifies the use of files, and so far no step would restart anything for it.
	firstWriter  *stepRun // It is the first step that would write a file.
}

// checkHostBeforeChanges fails a host if one of its steps would be refused. Otherwise it returns the restarts that have
// to be prepared.
func (x *execution) checkHostBeforeChanges(ctx context.Context, plays []PlannedPlay, h *hostState) []foreseenRestart {
	steps := x.remainingSteps(plays, h)
	if len(steps) == 0 {
		return nil
	}
	first := steps[0]
	first.isBeforePlay = true // No step is running, so the log has the queries in the name of the host.
	c := earlyCheck{foresight: first.newForesight(steps), plays: plays}
	defer c.forget()
	omitsRestart := slices.ContainsFunc(steps, (*stepRun).omitsRestart)
	c.lacksRestart = omitsRestart && slices.ContainsFunc(steps, (*stepRun).verifiesUse)
	c.doubtful = c.stepsUpToDoubtfulRestart(ctx)

	for _, s := range steps {
		var err error
		switch {
		case c.asksAboutStart(s):
			err = c.judgeStartAndVerification(ctx, s)
		case c.lacksRestart:
			err = c.judgeVerification(ctx, s)
		default: // Both questions are settled.
			continue
		}
		if err != nil {
			s.refuse(ctx, err)
			return nil
		}
		if c.result(s).postponed != "" {
			return c.restarts // Nothing behind a closed gate is refused.
		}
	}
	sawAll := c.forecast.UnknownFrom() == "" && !slices.ContainsFunc(c.doubtful, c.waitsForItsPlay)
	h.areRestartsChecked = len(c.doubtful) == 0 || sawAll
	return c.restarts
}

// stepsUpToDoubtfulRestart returns the steps up to the last one that restarts, if any restart needs a closer look. On
// most days none does, and the run saves the time of checking those steps.
func (c *earlyCheck) stepsUpToDoubtfulRestart(ctx context.Context) (steps []*stepRun) {
	if c.present.h.areRestartsChecked {
		return nil
	}
	ctx = Recalling(ctx) // Most steps ask the same questions, which the host answers only once.
	isDoubtful := false
	for i, s := range c.later {
		if s.checksStart() {
			steps = c.later[:i+1]
			isDoubtful = isDoubtful || s.bound().startChecker.MayNotStart(ctx, s.readOnly(c.probe))
		}
	}
	if !isDoubtful {
		return nil
	}
	return steps
}

// asksAboutStart reports whether a doubtful restart is at this step or after it, and can still be foreseen.
func (c *earlyCheck) asksAboutStart(s *stepRun) bool {
	return slices.Contains(c.doubtful, s) && c.forecast.UnknownFrom() == ""
}

// foresee adds a step to the forecast if its files matter, or if it is a gate.
func (c *earlyCheck) foresee(ctx context.Context, s *stepRun, filesMatter bool) {
	if filesMatter || s.step.spec.Postpones {
		_ = c.check(ctx, s) // A step without a result is in the forecast as undecided.
	}
}

// judgeVerification returns why a step is refused, if only the verification is in question. The files of a step that
// may restart something itself do not matter to that.
func (c *earlyCheck) judgeVerification(ctx context.Context, s *stepRun) error {
	c.foresee(ctx, s, s.changesOwnHost() && !s.mayCauseRestart())
	return c.refusalOfVerification(ctx, s)
}

// judgeStartAndVerification returns why a step is refused, while a restart is in doubt. Any file may matter to that.
func (c *earlyCheck) judgeStartAndVerification(ctx context.Context, s *stepRun) error {
	c.foresee(ctx, s, s.changesOwnHost())
	if err := c.refusalOfVerification(ctx, s); err != nil {
		return err
	}
	// A plan only warns if the play goes on without the host, because no run would follow a plan that has failed.
	isOnlyWarned := s.plan.Run.Plan && s.play.continues() && s.play.maxFailures > 0
	if !c.canJudgeRestart(s) || isOnlyWarned {
		return nil
	}
	return c.refusalOfRestart(ctx, s)
}

// canJudgeRestart reports whether a step restarts something, and whether that can be judged before its turn.
func (c *earlyCheck) canJudgeRestart(s *stepRun) bool {
	return s.checksStart() && !s.isDecidedInItsTurn() && !c.waitsForItsPlay(s)
}

// refusalOfRestart returns an error if a step would stop a process that does not start again. A plan also fails if the
// step's Check is refused, because it would not get to check a step that depends on the results of other changes.
func (c *earlyCheck) refusalOfRestart(ctx context.Context, s *stepRun) error {
	if err := c.check(ctx, s); err != nil {
		if failure := s.failure(err); s.plan.Run.Plan && failure.IsRefusal && !c.forecast.Writes(failure.DependsOn...) {
			return err
		}
		return nil
	}
	prepare, err := s.checkStart(ctx, s.action, c.probe, c.result(s).changes)
	if prepare != nil {
		c.restarts = append(c.restarts, foreseenRestart{s, prepare})
	}
	return err
}

// refusalOfVerification follows the files from the first step that writes one. It returns an error if it comes to a
// step that needs a restart for them, before any step may have made one.
func (c *earlyCheck) refusalOfVerification(ctx context.Context, s *stepRun) error {
	switch {
	case !c.lacksRestart: // This question is settled.
	case c.firstWriter == nil: // A restart at this point would come too early.
		if len(c.result(s).changes) > 0 && !s.mayCauseRestart() {
			c.firstWriter = s
		}
	case s.verifiesUse():
		mayBeRestartedMeanwhile := s.play != c.firstWriter.play && s.hasOpaqueSteps(c.plays)
		isTooEarly := !s.plan.Run.Plan && c.waitsForItsPlay(s)
		if runs, _ := c.wouldRun(ctx, s); runs && !mayBeRestartedMeanwhile && !isTooEarly {
			return s.bound().useVerifier.Rehearse(ctx, s.readOnly(c.probe))
		}
	case s.mayCauseRestart():
		runs, err := c.wouldRun(ctx, s)
		c.lacksRestart = !runs && err == nil
	}
	return nil
}

// waitsForItsPlay reports whether a step is not refused yet. A play that goes on after a failure only loses its host
// when it begins, because the plays before it must not lose that host.
func (c *earlyCheck) waitsForItsPlay(s *stepRun) bool {
	return s.play.continues() && s.play != &c.plays[0]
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

func (s *stepRun) changesOwnHost() bool { return s.bound().effect == Changes && s.step.On == "" }

// isDecidedInItsTurn reports whether the failure of the step is tolerated, or its host is not known yet.
func (s *stepRun) isDecidedInItsTurn() bool { return s.step.Warns || s.step.Once }

// checksStart reports whether the step may restart a process on its host, and can tell whether that would start again.
func (s *stepRun) checksStart() bool {
	return s.bound().startChecker != nil && len(s.bound().mayRestart) > 0 && s.step.On == ""
}

// omitsRestart reports whether the step's action can restart a process, but does not with its arguments.
func (s *stepRun) omitsRestart() bool {
	return s.bound().startChecker != nil && len(s.bound().mayRestart) == 0
}

// verifiesUse reports whether the step fails its host while a process uses an old file.
func (s *stepRun) verifiesUse() bool { return s.bound().useVerifier != nil && !s.isDecidedInItsTurn() }

// mayCauseRestart reports whether a process may be new after the step. A wait may be for a person who restarts it.
func (s *stepRun) mayCauseRestart() bool {
	return len(s.bound().mayRestart) > 0 || s.bound().effect == Waits || s.isOpaque(s.step)
}

// isOpaque reports whether a step may cause a restart without saying so, as a command, a plugin or any hook may.
func (x *execution) isOpaque(step *PlannedStep) bool {
	isPlugin := step.spec.Program != ""
	actsOnAnyMachine := step.spec.Anywhere && step.spec.Verb != ""
	return x.isFromOverlay(step) || isPlugin || step.isCommand() || actsOnAnyMachine
}

// hasOpaqueSteps also looks at the steps that run between two plays of a host: in finally, or on other hosts.
func (x *execution) hasOpaqueSteps(plays []PlannedPlay) bool {
	return slices.ContainsFunc(plays, func(play PlannedPlay) bool {
		steps := slices.Concat(play.Steps, play.Finally)
		return slices.ContainsFunc(steps, func(step PlannedStep) bool { return x.isOpaque(&step) })
	})
}
