package engine

import (
	"context"
	"maps"
	"slices"

	"certbook/engine/internal/hooks"
	"certbook/schema"
	"certbook/schema/display"
)

// A gate may pass a step with "once" on to the next host. That must not skip the hooks at before_run, but the mere
// possibility must not wake them in an idle run. So the step counts on the next host if the run changes something
// anyway, or if the earlier hosts have foreseen their closed gates. If it comes there all the same, it is postponed.

// possibleChange is what a step with once would change on a host, if gates held the earlier hosts back.
type possibleChange struct {
	step    *PlannedStep
	changes []Change
	earlier []string
}

// notePossibleChange keeps a possible change of this host for the opener of before_run.
func (s *stepRun) notePossibleChange(change possibleChange) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.h.possibleChanges = append(s.h.possibleChanges, change)
}

// noteIfHeldBack tells the other hosts if this one foresees that a gate keeps it from a step with once.
func (s *stepRun) noteIfHeldBack() {
	if !s.step.Once || s.reasonOn(s.h.name) == "" {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.h.passesOn = append(s.h.passesOn, s.step.ID)
}

// reasonOn returns why a closed gate keeps a host from the step, or "".
func (s *stepRun) reasonOn(host string) string {
	reason, _ := s.newStepRun(s.play, s.step, s.hosts[host]).heldBack()
	return reason
}

// changeAheadOn returns what a host has found by looking ahead, with those of its possible changes that count.
// s is the opener of before_run.
func (s *stepRun) changeAheadOn(host string) placeChange {
	lookAhead := s.step.placed.Earlier
	c := s.changeAt(host, lookAhead)
	isIdle := !slices.ContainsFunc(s.play.Hosts(), func(name string) bool { return s.changeAt(name, lookAhead).Changing })
	s.mu.Lock()
	defer s.mu.Unlock()
	found := placeChange{Changing: c.Changing}
	found.Certificates, found.Files, found.Restarts = slices.Clone(c.Certificates), slices.Clone(c.Files), slices.Clone(c.Restarts)
	for _, possible := range s.hosts[host].possibleChanges {
		mayRunIt := func(name string) bool { return !slices.Contains(s.hosts[name].passesOn, possible.step.ID) }
		if !isIdle || !slices.ContainsFunc(possible.earlier, mayRunIt) {
			found.add(host, possible.step.spec, possible.changes)
		}
	}
	return found
}

// postponeIfHooksSleep ends a step with once that a gate has passed on to this host, if the step would change the host
// although the hooks at before_run have not expected that. It reports whether it has ended the step.
func (s *stepRun) postponeIfHooksSleep(ctx context.Context) bool {
	if !s.step.Once || s.undoes != "" || s.inFinally() {
		return false
	}
	hosts := s.play.Hosts()
	earlier := hosts[:max(0, slices.Index(hosts, s.h.name))]
	held := slices.IndexFunc(earlier, func(name string) bool { return s.reasonOn(name) != "" })
	if held < 0 || !s.hasSleepingHooks() || s.hasHalfDoneHost() || !s.wouldChange(ctx) {
		return false
	}
	reason := display.Message("step %s stays with %s, because the hooks at before_run have not run for %s: %s",
		s.step.ID, earlier[held], s.h.name, s.reasonOn(earlier[held]))
	s.end(StatusSkipped, Event{Kind: StepSkipped, Guards: string(restOfRun)}, Result{Postponed: reason})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.places.postponed = reason
	return true
}

// hasSleepingHooks reports whether before_run has hooks that watch the step, and has found no change on any host.
func (s *stepRun) hasSleepingHooks() bool {
	isWatched := false
	for step := range s.plan.allSteps {
		switch at := step.placed; {
		case at == nil:
		case at.Place == hooks.LookAhead:
			isWatched = step.bound(s.h.name) != nil && s.newStepRun(s.play, step, s.h).watches(s.step, s.h.name)
		case at.Place == schema.BeforeRun && !at.Opens() && step.Off == "" && isWatched:
			return !slices.ContainsFunc(slices.Collect(maps.Keys(s.plan.Hosts)), func(host string) bool {
				c := s.changeAt(host, at.Opener)
				return c.Changing || c.Emergency
			})
		}
	}
	return false
}

// wouldChange reports whether the step would change its host now, or cannot be checked without running it.
func (s *stepRun) wouldChange(ctx context.Context) bool {
	ahead := s.newStepRun(s.play, s.step, s.h)
	ahead.isAhead = true
	f := s.newForesight([]*stepRun{ahead})
	defer f.forget()
	isUndecided := f.check(ctx, ahead) != nil && ahead.bound().effect == Changes
	return isUndecided || len(f.result(ahead).changes) > 0
}
