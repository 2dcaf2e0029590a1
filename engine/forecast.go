package engine

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"

	"certbook/engine/internal/forecast"
	"certbook/engine/internal/recall"
	"certbook/engine/internal/resume"
	"certbook/engine/language"
)

// The engine looks ahead in one way: it evaluates the conditions of a host's remaining steps, calls their Check, and
// adds their changes to a forecast (package forecast). So it cannot disagree with those steps, whatever an overlay has
// done to their arguments. A plan does that step by step (dry_run_step.go). Anything else uses a foresight:
//
//   - the check before the first change (forecast_refusals.go);
//   - a hook point, which has to know whether its host will change (run_places.go);
//   - a closed gate, which has to know whether it holds anything back (run_gates.go);
//   - an action that asks about later steps (run_view.go).

// stepsAhead returns the steps that some plays have on a host, without those in finally, for looking ahead.
func (x *execution) stepsAhead(plays []PlannedPlay, h *hostState) (steps []*stepRun) {
	for i := range plays {
		play := &plays[i]
		if !play.hasHost(h.name) || slices.Contains(play.ended, h.name) {
			continue
		}
		for _, step := range stepsOn(h.name, play.Steps) {
			s := x.newStepRun(play, step, h)
			s.isAhead = true
			steps = append(steps, s)
		}
	}
	return steps
}

// remainingSteps is stepsAhead without the steps that are disabled, or that an earlier attempt has done.
func (x *execution) remainingSteps(plays []PlannedPlay, h *hostState) []*stepRun {
	return slices.DeleteFunc(x.stepsAhead(plays, h), func(s *stepRun) bool {
		verdict := x.plan.past.step(h.name, s.step.ID).verdict
		return verdict == resume.Skip || verdict == resume.MarkDone || s.step.Off != ""
	})
}

// stepsAfter returns the steps that follow this one on its host. There are none after a step in finally.
func (s *stepRun) stepsAfter() []*stepRun {
	all := s.stepsAhead(s.plan.Plays, s.h)
	own := slices.IndexFunc(all, func(other *stepRun) bool { return other.step.ID == s.step.ID })
	if own < 0 {
		return nil
	}
	return all[own+1:]
}

// laterSteps is stepsAfter without the hooks, and without the steps that a rollback adds.
func (s *stepRun) laterSteps() []*stepRun {
	return slices.DeleteFunc(s.stepsAfter(), func(later *stepRun) bool {
		return later.step.placed != nil || later.step.own != nil || later.step.original != nil
	})
}

// foreseen describes the step with some changes to package forecast.
func (s *stepRun) foreseen(changes []Change) forecast.Step {
	spec, effect, isCommand := s.step.spec, s.bound().effect, s.step.isCommand()
	step := forecast.Step{ID: s.step.ID, Kind: forecast.Kind{
		ChangesHost:        effect == Changes,
		WritesFiles:        (effect == Changes || effect == Prepares) && !spec.OnlyRestarts,
		WritesRegularFiles: spec.CheckFiles != nil,
		IsCommand:          isCommand,
		IsProgram:          spec.Watch != nil,
		IsHarmless:         isCommand && effect == Waits,
		IsElsewhere:        s.step.On != "",
	}}
	for _, change := range changes {
		step.Companions = append(step.Companions, change.Also...)
		if name := cmp.Or(change.Controller, change.Path); name != "" {
			file := forecast.File{Path: path.Clean(name), OnController: change.Controller != "", Step: s.step.ID}
			file.IsDirectory = change.Backup == name // The change makes a backup.
			step.Files = append(step.Files, file)
		} else {
			step.HasOtherChanges = true
		}
	}
	return step
}

// asUndecided describes the step to package forecast, if only the run can tell what it changes.
func (s *stepRun) asUndecided() forecast.Step {
	step := s.foreseen(nil)
	step.IsUndecided = true
	return step
}

// errUnknown says that only running a step would tell its result.
var errUnknown = errors.New("the result is not known in advance")

// foresight checks the later steps of one host, each at most once. Their results are visible to each other until
// [foresight.forget] is called.
type foresight struct {
	present  *stepRun // It is the step that looks ahead. The log has the queries in its name.
	later    []*stepRun
	forecast *forecast.Host
	probe    *planProbe

	tried   map[*stepRun]error     // These steps were checked. The error says why one has no result.
	earlier map[string]*stepResult // The host had these results before.
}

func (s *stepRun) newForesight(later []*stepRun) *foresight {
	f := &foresight{present: s, later: later, forecast: s.h.forecast.Branch(), tried: map[*stepRun]error{}}
	f.probe = &planProbe{
		Probe: &recorder{Host: s.reconnector.patient(s.h), s: s}, pending: f.forecast.Pending(),
		memory: &recall.Memory{}, silent: &recall.SilentServers{}, now: s.Now,
	}
	if s.plan.Run.Plan { // A plan changes nothing, so what it has read is still true.
		f.probe.memory, f.probe.silent = s.h.memory, &s.h.silent
	}
	for _, step := range later {
		step.isBeforePlay = s.isBeforePlay
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	f.earlier = maps.Clone(s.h.results)
	return f
}

// check finds the result of a later step and adds it to the forecast, unless that was already tried.
func (f *foresight) check(ctx context.Context, s *stepRun) error {
	if err, tried := f.tried[s]; tried {
		return err
	}
	f.tried[s] = errUnknown // An expression may read its own step.
	result, err := f.foresee(ctx, s)
	f.tried[s] = err
	if err != nil {
		f.forecast.Add(s.asUndecided())
		return err
	}
	f.assume(s, result)
	if len(result.changes) > 0 {
		f.forecast.Add(s.foreseen(result.changes))
	}
	return nil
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
	if err := f.resolve(ctx, s, slices.Collect(maps.Values(s.bound().exprs))...); err != nil {
		return nil, err
	}
	return s.newAction()
}

// foresee returns the result that a later step would have. It never runs a query or waits, because the step
// would then do that twice.
func (f *foresight) foresee(ctx context.Context, s *stepRun) (*stepResult, error) {
	runs, err := f.wouldRun(ctx, s)
	if err != nil || !runs {
		return &stepResult{status: StatusSkipped}, err
	}
	action, err := f.actionOf(ctx, s)
	if err != nil {
		return nil, err
	}
	isOutOfReach := s.step.On != "" && (s.machine() == nil || s.machine().conn == nil || s.bound().effect != Changes)
	if queryOf(action) != "" || s.bound().effect == Waits || isOutOfReach {
		return nil, errUnknown
	}
	probe := f.probe
	if s.machine() != s.h { // The forecast knows nothing of that machine.
		probe = &planProbe{Probe: &recorder{Host: s.machine().conn, s: f.present}, silent: &recall.SilentServers{}, now: s.Now}
	}
	ctx, cancel := s.withTimeout(ctx, action)
	defer cancel()
	s.action = action
	res, err := s.checkRecovering(ctx, action, probe)
	if err != nil {
		return nil, err
	}
	result := &stepResult{status: StatusOK, outputs: res.Outputs, unknown: res.Unknown}
	if !s.passesGate() {
		result.postponed = res.Postponed
	}
	if len(res.Changes) > 0 {
		result.status, result.changes = StatusChanged, res.Changes
	}
	return result, nil
}

// wouldRun reports whether a later step is enabled, no gate holds it back, and its condition is true.
func (f *foresight) wouldRun(ctx context.Context, s *stepRun) (bool, error) {
	if reason, _ := s.heldBack(); reason != "" {
		return false, nil
	}
	when := s.bound().when
	if s.step.Off != "" || when == nil {
		return s.step.Off == "", nil
	}
	if err := f.resolve(ctx, s, when); err != nil {
		return false, err
	}
	return s.source().holds(when, s.source().values(when))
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
			if other.step.On != "" && f.result(other).status != StatusSkipped { // The forecast does not know what it would find there.
				return errUnknown
			}
		}
		if s.dependsOnPending(e) != "" {
			return errUnknown
		}
	}
	return nil
}

// result returns the result of a later step. It has no changes unless the step was checked.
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
