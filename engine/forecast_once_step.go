package engine

import (
	"reflect"
	"slices"

	"certbook/engine/internal/hooks"
	"certbook/engine/language"
)

// A step with "once" runs on the first host of its play that has not failed, is not held back by a gate, and meets its
// condition. This file tells a hook point which host that will be, so that the step does not count as a change of the
// other hosts.

// leavesToOtherHost reports whether a later step has "once", and another host runs it. s is the opener of a hook point.
// In doubt the answer is false, because a hook must rather run once too often.
// If the answer depends on gates, it is true, and unlessHeld has the hosts that would all have to be held back.
func (s *stepRun) leavesToOtherHost(later *stepRun) (leaves bool, unlessHeld []string) {
	if !later.step.Once {
		return false, nil
	}
	s.mu.Lock()
	ranOn := s.ranOn[later.step.ID]
	s.mu.Unlock()
	if ranOn != "" {
		return ranOn != s.h.name, nil
	}

	// The hooks of this host may be needed for what an earlier host of its batch has yet to do, such as fetching a file.
	// The hooks of the whole run need no such care, because the earlier host wakes them itself.
	if s.step.placed.Place != hooks.LookAhead {
		return false, nil
	}
	if s.outlivesFailuresBefore(later) { // The earlier host may fail before the step, which then falls to this one.
		return false, nil
	}
	for _, name := range later.play.Hosts() {
		if name == s.h.name {
			break
		}
		if !later.wouldRunOn(name) || later.reasonOn(name) != "" {
			continue
		}
		if !slices.Contains(s.play.Hosts(), name) { // A host outside the play of the hook point wakes no hooks.
			return false, nil
		}
		if !s.mayPostponeAlone(name, later) {
			return true, nil
		}
		unlessHeld = append(unlessHeld, name)
	}
	return len(unlessHeld) > 0, unlessHeld
}

// outlivesFailuresBefore reports whether the run may get from this step to a later one although a host fails in between.
func (s *stepRun) outlivesFailuresBefore(later *stepRun) bool {
	isBetween := false
	for _, play := range s.plan.Plays {
		isBetween = isBetween || play.Name == s.play.Name
		if isBetween && play.continues() {
			return true
		}
		if play.Name == later.play.Name {
			break
		}
	}
	return false
}

// wouldRunOn reports whether another host of the play has not failed, and is known to meet the condition of the step.
func (s *stepRun) wouldRunOn(name string) bool {
	steps := stepsOn(name, s.play.Steps) // With each, the hosts may have different items.
	at := slices.IndexFunc(steps, func(step *PlannedStep) bool { return step.ID == s.step.ID })
	if at < 0 || s.observed.host(name).hasFailed {
		return false
	}
	holds, isKnown := s.newStepRun(s.play, steps[at], s.hosts[name]).conditionInAdvance()
	return holds && isKnown
}

// conditionInAdvance evaluates the condition of a step of another host, if that is possible before its turn.
func (s *stepRun) conditionInAdvance() (holds, isKnown bool) {
	when := s.bound().when
	if when == nil {
		return true, true
	}
	readsResults := len(when.Steps) > 0 || when.AnyStep || when.Remote
	if readsResults { // That host may not have those results yet.
		return false, false
	}
	holds, err := s.holds(when, s.values(when))
	return holds, err == nil
}

// mayPostponeAlone reports whether a gate may keep another host from a later step, and let this host go on to it.
// The gates at hook points cannot, because they postpone the whole run.
func (s *stepRun) mayPostponeAlone(other string, later *stepRun) bool {
	for _, gate := range s.gates {
		play := &s.plan.Plays[gate.play]
		canPostpone := gate.step.spec.Postpones || gate.step.asks()
		if !canPostpone || !later.isBehind(gate) || !play.hasHost(other) {
			continue
		}
		if play.hasHost(s.h.name) && (gate.step.Once || s.isSameOnBoth(play, gate.step, other)) {
			continue
		}
		for _, item := range gate.step.itemsFor(other) {
			if s.mayBeClosed(gate, s.newStepRun(play, item, s.hosts[other])) {
				return true
			}
		}
	}
	return false
}

// mayBeClosed reports whether a gate has postponed another host, or may do so. there is the gate on that host.
func (s *stepRun) mayBeClosed(gate plannedGate, there *stepRun) bool {
	if gate.play < s.playIndex() {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.sharedResult(there.h.name, there.step.ID).postponed != ""
	}
	holds, isKnown := there.conditionInAdvance()
	return holds || !isKnown || gate.step.Once // With once, any host of the play may close it.
}

// isSameOnBoth reports whether a step has the same condition and arguments on this host and on another one.
func (s *stepRun) isSameOnBoth(play *PlannedPlay, step *PlannedStep, other string) bool {
	if step.items != nil {
		return false
	}
	for _, e := range step.bound(s.h.name).expressions() {
		if !s.hasSameValueOnBoth(play, e, other) {
			return false
		}
	}
	return true
}

// hasSameValueOnBoth reports whether an expression only reads what this host and another one have in common.
func (s *stepRun) hasSameValueOnBoth(play *PlannedPlay, e *language.Expression, other string) bool {
	if e.PerHost() || e.AnyStep || e.Remote {
		return false
	}
	for _, name := range e.Vars {
		if !reflect.DeepEqual(play.vars[s.h.name].Vars[name], play.vars[other].Vars[name]) {
			return false
		}
	}
	for step := range s.plan.allSteps {
		hasOneResult := step.Once && step.written.When == nil
		if !hasOneResult && slices.Contains(e.Steps, step.documentID) {
			return false
		}
	}
	return true
}

// isForeseeableGate reports whether this host can find out by itself if the step will postpone it. It cannot if the
// step has once, and another host may run it with other arguments.
func (s *stepRun) isForeseeableGate() bool {
	if !s.step.spec.Postpones || !s.step.Once {
		return s.step.spec.Postpones
	}
	for _, e := range s.bound().exprs {
		for _, other := range s.play.Hosts() {
			if !s.hasSameValueOnBoth(s.play, e, other) {
				return false
			}
		}
	}
	return true
}
