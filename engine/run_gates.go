package engine

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"certbook/engine/internal/hooks"
	"certbook/schema/display"
)

// A closed gate holds work back in one of two ways. It postpones (Result.Postponed): the steps that it guards are
// skipped, and the run succeeds. Or it waits for a person (AttentionError): its host stops as after a failure.

// plannedGate is a gate that is not at a place.
type plannedGate struct {
	step *PlannedStep
	play int // the index of its play
}

// plannedGates returns these gates in the order in which they run.
func (p *Plan) plannedGates() (gates []plannedGate) {
	for i, play := range p.Plays {
		for j := range play.Steps {
			if step := &play.Steps[j]; step.guarding != notAGate && step.placed == nil {
				gates = append(gates, plannedGate{step, i})
			}
		}
	}
	return gates
}

// heldBack returns why a closed gate keeps the step from running on its host, and what that gate guards. The reason
// is "" if no gate does.
func (s *stepRun) heldBack() (reason string, steps guarded) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if reason := s.reasonOfHooks(); reason != "" {
		return reason, restOfRun
	}
	for _, gate := range s.gates {
		if !s.isBehind(gate) {
			continue
		}
		for _, item := range gate.step.itemsFor(s.h.name) {
			reason := s.sharedResult(s.h.name, item.ID).postponed
			hasPassedEarlier := gate.play < s.playIndex() && s.plan.past.results[s.h.name][item.ID] != nil
			hasPassed := s.h.results[item.ID] != nil || hasPassedEarlier
			if hasPassed && reason != "" && !s.mustFinishDespite(item) {
				return reason, gate.step.guarding
			}
		}
	}
	return "", notAGate
}

// reasonOfHooks returns why a closed gate at a hook point keeps the step from running, or "".
func (s *stepRun) reasonOfHooks() string {
	if s.places.isHeldFromStart && !s.play.isImplied { // Not even finally has anything to clean up, unless a host was begun.
		// A play without any host that was begun may clean up for those, as on a load balancer.
		mayServeOthers := s.places.closed != "" && !slices.ContainsFunc(slices.Concat(s.play.all...), s.hasBegunHost)
		mayCleanUp := s.inFinally() && (s.step.placed != nil || mayServeOthers)
		if mayCleanUp || s.step.readsDates || s.hasBegunHost(s.h.name) {
			return ""
		}
		return cmp.Or(s.places.postponed, s.places.closed)
	}
	if s.inFinally() {
		return ""
	}
	return s.places.postponed
}

// isBehind reports whether a gate that the host has passed guards the step. The steps in finally clean up, so a gate only
// guards them if it is in an earlier play, and follows no work. Hooks in finally find out by themselves that nothing has changed.
func (s *stepRun) isBehind(gate plannedGate) bool {
	if gate.play == s.playIndex() {
		return !s.inFinally()
	}
	mayCleanUp := s.inFinally() && (s.step.placed != nil || gate.step.followsWork)
	return gate.step.guarding.reachesLaterPlays() && gate.play < s.playIndex() && !s.step.isSurvey && !mayCleanUp
}

// playIndex returns the index of the step's play in the plan.
func (s *stepRun) playIndex() int {
	return slices.IndexFunc(s.plan.Plays, func(p PlannedPlay) bool { return p.Name == s.play.Name })
}

// mustFinishDespite reports whether the step has to run although a gate has closed since an earlier attempt. That
// attempt has left the host half done, in this play or in a later one that the gate guards.
func (s *stepRun) mustFinishDespite(gate *PlannedStep) bool {
	if gate.guarding == laterWork && s.hasActedBehind(gate) {
		return true
	}
	if earlier := s.plan.past.results[s.h.name][gate.ID]; earlier != nil && earlier.postponed != "" {
		return false
	}
	isHalfDone := func(play PlannedPlay) bool { return s.isHalfDone(s.h.name, play) }
	guardsLaterPlays := gate.guarding.reachesLaterPlays() && gate.placed == nil
	return s.playIsHalfDone() || guardsLaterPlays && slices.ContainsFunc(s.plan.Plays[s.playIndex():], isHalfDone)
}

// hasActedBehind reports whether the step is in a play after that of a gate, and earlier attempts have acted on its host
// in such a play. The gate was open then, or release 0.15.0 has gone on with the later plays although it was closed.
func (s *stepRun) hasActedBehind(gate *PlannedStep) bool {
	playOfGate := slices.IndexFunc(s.plan.Plays, func(play PlannedPlay) bool { return play.index(gate.documentID) >= 0 })
	return s.playIndex() > playOfGate && s.hasActedIn(s.h.name, s.plan.Plays[playOfGate+1:])
}

// isHalfDone reports whether earlier attempts have begun to change a host in a play, and have not finished that.
func (x *execution) isHalfDone(host string, play PlannedPlay) bool {
	at := x.plan.past.play(host, play.Name)
	return (at.OwesFinally || at.HasChanges && at.Revertible) && !hooks.PrecedesWholeRun(play.place)
}

// passesGate reports whether the step is a gate that holds nothing back, because of [Runner.PassGates]. Certbook's
// own gates are never passed: what follows the wait for an external CA cannot be planned without its certificates.
func (s *stepRun) passesGate() bool {
	return s.PassGates && s.plan.Run.Plan && s.step.guarding != notAGate && !s.step.isBuiltIn()
}

// postponeInstead turns the error of a gate that waits for a person into a postponement, if the run must not end there:
// a plan passes the gate, or a resumed run has to finish a host that is half done.
func (s *stepRun) postponeInstead(res Result, err error) (Result, error) {
	closed, waits := errors.AsType[*AttentionError](err)
	isUsersGate := s.step.guarding != notAGate && !s.step.isBuiltIn() && !s.step.Warns
	if waits && isUsersGate && (s.passesGate() || s.hasHalfDoneHost()) {
		return Result{Postponed: closed.What}, nil
	}
	return res, err
}

// withDueWork returns the result of a closed gate with the host as due now, if the gate guards a change
// although no certificate is due. That is so in a forced renewal. [Report.Holds] would not count the gate otherwise.
func (s *stepRun) withDueWork(ctx context.Context, res Result) Result {
	seemsIdle := s.h.due.After(s.plan.Run.Started)
	if res.Postponed == "" || !seemsIdle || s.step.guarding == restOfRun || s.step.isBuiltIn() {
		return res
	}
	f := s.newForesight(s.laterSteps())
	defer f.forget()
	wouldChange := func(later *stepRun) bool {
		isGuarded := later.play == s.play || s.step.guarding.reachesLaterPlays()
		mayChange := isGuarded && later.step.bound(s.h.name).effect == Changes
		return mayChange && (f.check(ctx, later) != nil || len(f.result(later).changes) > 0)
	}
	if s.AskGates || slices.ContainsFunc(f.later, wouldChange) {
		res.Due = s.plan.Run.Started
	}
	return res
}

// applyGate decides what a step that ends with Result.Postponed holds back. It returns the result to report, and
// the reason that later steps find, which is "" if the step holds nothing back.
func (s *stepRun) applyGate(status Status, res Result) (_ Result, reason string) {
	if res.Postponed == "" {
		return res, ""
	}
	if s.passesGate() {
		if s.hasHalfDoneHost() { // The user must know that before approving the plan.
			res.Warnings = append(slices.Clone(res.Warnings), finishesHalfDoneHosts(res.Postponed))
		}
		return res, ""
	}
	res = s.postponeRun(status, res)
	reason = res.Postponed // If the step has once, it holds the other hosts back even if this one has to go on.
	if reason != "" && status != StatusSkipped && s.mustFinishDespite(s.step) {
		warning := "not postponed, because the run that this one resumes has already changed something here: " + reason
		res.Postponed, res.Warnings = "", append(slices.Clone(res.Warnings), warning)
	}
	return res, reason
}

// postponeRun makes the postponement of a step at a place that of the whole run: the later stages of a rotation
// must not begin without an earlier one. If earlier attempts have left a host half done, that comes first, and the
// returned result only warns.
func (s *stepRun) postponeRun(status Status, res Result) Result {
	isOwnAnswer := status != StatusSkipped || s.keepsLoggedResult
	if res.Postponed == "" || s.step.placed == nil || !isOwnAnswer {
		return res
	}
	mustFinish := s.hasHalfDoneHost()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.places.isHeldFromStart = s.places.isHeldFromStart || s.play.isImplied
	if !mustFinish {
		s.places.postponed = cmp.Or(s.places.postponed, res.Postponed)
		return res
	}
	s.places.closed = cmp.Or(s.places.closed, res.Postponed)
	res.Postponed, res.Warnings = "", append(slices.Clone(res.Warnings), finishesHalfDoneHosts(res.Postponed))
	return res
}

func finishesHalfDoneHosts(reason string) string {
	return display.Message("this run finishes the hosts that are half done, and begins no other: %s", reason)
}

// hasHalfDoneHost reports whether earlier attempts have left a host half done, in this batch or in a later one.
func (s *stepRun) hasHalfDoneHost() bool {
	if len(s.plan.past.plays) == 0 {
		return false
	}
	for i, play := range s.plan.Plays[s.playIndex():] {
		hosts := play.Hosts()
		if i == 0 {
			hosts = play.hostsFromBatchOf(s.h.name)
		}
		for _, host := range hosts {
			if s.isHalfDone(host, play) || s.play.isImplied && s.hasBegunHost(host) {
				return true
			}
		}
	}
	return false
}

// hasBegunHost reports whether earlier attempts have acted on a host in any play of the playbook. A later play may be
// the cleanup of that.
func (x *execution) hasBegunHost(host string) bool { return x.hasActedIn(host, x.plan.Plays) }

func (x *execution) hasActedIn(host string, plays []PlannedPlay) bool {
	return slices.ContainsFunc(plays, func(play PlannedPlay) bool {
		at := x.plan.past.play(host, play.Name)
		return (at.HasActed || at.OwesFinally) && !play.isImplied
	})
}

// gateError is the error of a host that has only stopped at a gate. If anything fails there afterwards, such as the
// rollback or a step in finally, the host gets another error that wraps this one.
type gateError struct{ error }

func (e gateError) Unwrap() error { return e.error }

// isAtGate reports whether the host has stopped at a gate, and nothing has failed there.
func (h *hostState) isAtGate() bool {
	_, ok := h.err.(gateError) //nolint:errorlint // An error that wraps it is a failure.
	return ok
}

// waitsForPerson reports whether the error of the step only says that its gate is closed.
func (s *stepRun) waitsForPerson(err error) bool {
	return s.step.guarding != notAGate && errors.As(err, new(*AttentionError))
}

// isUnanswered reports whether the user has stopped the run instead of answering the step's question. That is no
// failure, so nothing is rolled back, and a resumed run asks again.
func (s *stepRun) isUnanswered(ctx context.Context, err error) bool {
	return s.step.asks() && errors.Is(err, context.Canceled) && s.halted(ctx)
}
