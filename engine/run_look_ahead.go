package engine

import (
	"context"
	"errors"
	"maps"
	"reflect"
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

// laterSteps returns the steps of the playbook that the host has yet to run after this one.
func (s *stepRun) laterSteps() []*stepRun {
	var later []*stepRun
	isLater := false
	for i := range s.plan.Plays {
		play := &s.plan.Plays[i]
		if !slices.Contains(play.Hosts(), s.h.name) || slices.Contains(play.ended, s.h.name) {
			continue
		}
		for _, step := range stepsOn(s.h.name, play.Steps) {
			isOfPlaybook := step.placed == nil && step.own == nil && step.original == nil
			if isLater && isOfPlaybook {
				later = append(later, &stepRun{
					execution: s.execution, play: play, step: step, h: s.h, isForeseen: s.isForeseen,
				})
			}
			isLater = isLater || step.ID == s.step.ID
		}
	}
	return later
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
	querier, ok := action.(Querier)
	if isQuery := ok && querier.QueryLine() != ""; isQuery || bound.effect == Waits || s.step.On != "" {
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
			if s.isForeseen && slices.Contains(e.RemoteSteps, other.step.documentID) {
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

// laterActions returns the actions of the later steps that may run on the host, and have the same type as like.
// Their conditions and arguments see outputs as those of the present step. complete is false if the arguments of
// such a step are not known yet.
func (s *stepRun) laterActions(ctx context.Context, like Action, outputs any) (actions []Action, complete bool) {
	f := s.newForesight(s.laterSteps())
	defer f.forget()
	f.assume(s, &stepResult{status: StatusOK, outputs: outputs})
	complete = true
	for _, later := range f.later {
		if later.step.spec.Arguments() != reflect.TypeOf(like).Elem() {
			continue
		}
		if runs, err := f.wouldRun(ctx, later); err == nil && !runs {
			continue
		}
		if action, err := f.actionOf(ctx, later); err == nil {
			actions = append(actions, action)
		} else {
			complete = false
		}
	}
	return actions, complete
}

// An action can look ahead, too. It may then refuse to begin a change that a later step of its play could not
// complete. The probes below pass the question on to the recorder, which knows the step.

// forecaster is implemented by the Probe and the Host that a Runner gives to an action.
type forecaster interface {
	// Outlook returns the actions of the later steps that the play is sure to run on this host, as far as their
	// arguments are known. hosts are those on which the present step will have run by then.
	Outlook() (later []Action, hosts []string)
}

// Outlook implements forecaster.
func (r *recorder) Outlook() (later []Action, hosts []string) {
	s := r.s
	for _, batch := range s.play.Batches {
		hosts = append(hosts, batch...)
		if slices.Contains(batch, s.h.name) {
			break
		}
	}
	present := slices.IndexFunc(s.play.Steps, func(step PlannedStep) bool { return step.documentID == s.step.documentID })
	if present < 0 {
		return nil, hosts
	}
	for i := present + 1; i < len(s.play.Steps); i++ {
		for _, step := range s.play.Steps[i].itemsFor(s.h.name) {
			if step.Off != "" || step.Warns || !s.impliesConditionOf(step) {
				continue
			}
			next := &stepRun{execution: s.execution, play: s.play, step: step, h: s.h}
			if action, err := next.newAction(); err == nil {
				later = append(later, action)
			}
		}
	}
	return later, hosts
}

// impliesConditionOf reports whether a later step has no condition, or the same unchanging one as this step.
func (s *stepRun) impliesConditionOf(later *PlannedStep) bool {
	own, other := s.step.bound(s.h.name).when, later.bound(s.h.name).when
	return other == nil || own != nil && other.Static() && other.Text == own.Text
}

// Outlook implements forecaster.
func (r readOnly) Outlook() (later []Action, hosts []string) { return outlook(r.Probe) }

// Outlook implements forecaster.
func (f *planProbe) Outlook() (later []Action, hosts []string) { return outlook(f.Probe) }

func outlook(p Probe) (later []Action, hosts []string) {
	if f, ok := p.(forecaster); ok {
		return f.Outlook()
	}
	return nil, nil
}
