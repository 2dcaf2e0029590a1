package engine

import (
	"context"
	"errors"
	"maps"
	"slices"

	"certbook/engine/language"
)

// A place before a change has to know whether there will be one. It finds that out as a plan does: it evaluates
// the conditions of the later steps, and calls their Check. So it cannot disagree with them, whatever an overlay
// has done to their arguments.

// counts reports whether the changes of a step on a host count for the place that p opens.
func (p *placedStep) counts(step *PlannedStep, host string) bool {
	bound := step.bound(host)
	if !p.watched[step.documentID] || bound == nil || step.On != "" {
		return false
	}
	isForRun := p.place == lookAhead || isForWholeRun(p.place)
	return bound.effect == Changes || bound.effect == Prepares && isForRun
}

// errUnknown says that only running a step would tell its result.
var errUnknown = errors.New("the result is not known in advance")

// foresight checks the later steps of one host. Their results are visible to each other until it ends.
type foresight struct {
	present *stepRun // the step that looks ahead
	later   []*stepRun
	tried   map[*stepRun]error     // the steps that were checked, with the error that says why one has no result
	earlier map[string]*stepResult // the results that the host had before
	probe   *planProbe
	outcome placeChange
}

func (s *stepRun) newForesight(later []*stepRun) *foresight {
	f := &foresight{present: s, later: later, tried: map[*stepRun]error{}}
	f.probe = &planProbe{Probe: s.recorder(), unresponsive: &unresponsiveServers{}, now: s.Now, memory: &memory{}}
	f.probe.pending = map[string]string{}
	if s.plan.Run.Plan {
		f.probe.unresponsive = &s.h.unresponsive
		f.probe.memory = s.h.memory
		maps.Copy(f.probe.pending, s.h.pending)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	f.earlier = maps.Clone(s.h.results)
	return f
}

// lookAhead returns what the steps that an opener watches would change on its host. A step that changes the host
// counts as doing so if it cannot be checked: the steps of the site must rather run once too often.
func (s *stepRun) lookAhead(ctx context.Context) placeChange {
	f := s.newForesight(s.laterSteps())
	defer f.forget()
	for _, later := range f.later {
		switch step := later.step; {
		case step.spec.Postpones:
			_ = f.check(ctx, later) // If the gate is closed, the steps behind it will find that they do not run.
		case s.step.placed.counts(step, s.h.name):
			if f.check(ctx, later) != nil && step.bound(s.h.name).effect == Changes {
				f.outcome.add(s.h.name, step.spec, nil)
			}
		}
	}
	return f.outcome
}

// stepsAfter returns the steps that the host has yet to run after this one.
func (s *stepRun) stepsAfter() (later []*stepRun) {
	isLater := false
	for i := range s.plan.Plays {
		play := &s.plan.Plays[i]
		if !play.hasHost(s.h.name) || slices.Contains(play.ended, s.h.name) {
			continue
		}
		for _, step := range stepsOn(s.h.name, play.Steps) {
			if isLater {
				later = append(later, &stepRun{
					execution: s.execution, play: play, step: step, h: s.h, isAhead: true, isBeforePlay: s.isBeforePlay,
				})
			}
			isLater = isLater || step.ID == s.step.ID
		}
	}
	return later
}

// laterSteps is stepsAfter without the hooks, and without the steps that a rollback adds.
func (s *stepRun) laterSteps() []*stepRun {
	return slices.DeleteFunc(s.stepsAfter(), func(later *stepRun) bool {
		return later.step.placed != nil || later.step.own != nil || later.step.original != nil
	})
}

// check finds the result of a later step, unless that was already tried.
func (f *foresight) check(ctx context.Context, s *stepRun) error {
	if err, tried := f.tried[s]; tried {
		return err
	}
	f.tried[s] = errUnknown // An expression may read its own step.
	result, err := f.foresee(ctx, s)
	if f.tried[s] = err; err == nil {
		f.assume(s, result)
	}
	return err
}

// assume gives a step a result until the foresight ends.
func (f *foresight) assume(s *stepRun, result *stepResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.h.results[s.step.ID] = result
	delete(s.views, s.h.name)
}

// actionOf returns the action of a later step, with the arguments that it will have.
func (f *foresight) actionOf(ctx context.Context, s *stepRun) (Action, error) {
	if err := f.resolve(ctx, s, slices.Collect(maps.Values(s.step.bound(s.h.name).exprs))...); err != nil {
		return nil, err
	}
	return s.newAction()
}

// foresee returns the result that a later step would have. It never runs a query or waits, because the step
// would then do that twice.
func (f *foresight) foresee(ctx context.Context, s *stepRun) (*stepResult, error) {
	bound := s.step.bound(s.h.name)
	runs, err := f.wouldRun(ctx, s)
	if err != nil || !runs {
		return &stepResult{status: StatusSkipped}, err
	}
	action, err := f.actionOf(ctx, s)
	if err != nil {
		return nil, err
	}
	if queryOf(action) != "" || bound.effect == Waits || s.step.On != "" {
		return nil, errUnknown
	}
	if timeout := s.timeout(action); timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	s.action = action
	res, err := s.checkRecovering(ctx, action, f.probe)
	if err != nil {
		return nil, err
	}
	result := &stepResult{status: StatusOK, outputs: res.Outputs, unknown: res.Unknown}
	if !s.passesGate() {
		result.postponed = res.Postponed
	}
	if len(res.Changes) > 0 {
		result.status, result.changes = StatusChanged, res.Changes
		f.record(s.step, res.Changes)
	}
	return result, nil
}

// wouldRun reports whether a later step is enabled, no gate holds it back, and its condition is true.
func (f *foresight) wouldRun(ctx context.Context, s *stepRun) (bool, error) {
	if reason, _ := s.heldBack(); reason != "" {
		return false, nil
	}
	when := s.step.bound(s.h.name).when
	if s.step.Off != "" || when == nil {
		return s.step.Off == "", nil
	}
	if err := f.resolve(ctx, s, when); err != nil {
		return false, err
	}
	return when.EvalBool(s.source().values(when))
}

// resolve checks the later steps whose results some expressions of a step read.
func (f *foresight) resolve(ctx context.Context, s *stepRun, exprs ...*language.Expression) error {
	for _, e := range exprs {
		for _, other := range f.later {
			if s.isBeforePlay && slices.Contains(e.RemoteSteps, other.step.documentID) {
				return errUnknown // A run must not be refused on the results that other hosts do not have yet.
			}
			if !slices.Contains(e.Steps, other.step.documentID) {
				continue
			}
			if err := f.check(ctx, other); err != nil {
				return err
			}
		}
		if s.dependsOnPending(e) != "" {
			return errUnknown
		}
	}
	return nil
}

// record notes what a later step would change, so that the steps after it see its files as pending.
func (f *foresight) record(step *PlannedStep, changes []Change) {
	if host := f.present.h.name; f.present.step.placed.opens() && f.present.step.placed.counts(step, host) {
		f.outcome.add(host, step.spec, changes)
	}
	for _, change := range changes {
		if change.Path != "" {
			f.probe.pending[change.Path] = step.ID
		}
	}
}

func (f *foresight) result(s *stepRun) *stepResult {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ownResult(s.h.name, s.step.ID)
}

// forget removes the results of the later steps, which have not really run.
func (f *foresight) forget() {
	s := f.present
	s.mu.Lock()
	defer s.mu.Unlock()
	s.h.results = f.earlier
	delete(s.views, s.h.name)
}
