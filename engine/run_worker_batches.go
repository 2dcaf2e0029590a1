package engine

import (
	"context"
	"slices"
	"sync"

	"certbook/engine/internal/resume"
	"certbook/schema"
	"certbook/schema/display"
)

// A play may change all workers at once, because their pods keep running meanwhile. A hook at before_host may drain
// them, though. So the workers on which such a hook runs take turns. Only the run can tell which those are, because a
// hook runs only where something changes, and only if its condition is true.

// turnsOfWorkers has the sizes of their batches: one worker, and then a tenth of them at a time.
var turnsOfWorkers = schema.Serial{Sizes: []schema.Amount{{Count: 1}, {Percent: 10}}}

// mayDivide reports whether a run may divide the hosts of a play. It keeps any serial that somebody has chosen. In
// a playbook, all is no such choice: it is the default, and was written without knowing the hooks.
func mayDivide(play schema.Play) bool {
	isBeforeHost := func(place schema.Place) bool { return place.Name == schema.BeforeHost }
	return slices.ContainsFunc(play.Places, isBeforeHost) && play.Serial.IsAll() && !play.IsSerialFromOverlay
}

// divideWorkers gives the workers that have to take turns batches of their own, and returns these workers. The other
// hosts of the play go first and together, so that expired workers can take pods again before any worker is drained.
func (x *execution) divideWorkers(ctx context.Context, p *PlannedPlay) []string {
	if !p.isDivisible {
		return nil
	}
	var mu sync.Mutex
	takesTurns := map[string]bool{}
	x.forEachHost(p.Hosts(), func(h *hostState) {
		answer := x.takesTurns(ctx, p, h)
		mu.Lock()
		defer mu.Unlock()
		takesTurns[h.name] = answer
	})

	var together, drained, waiting []string
	for _, name := range p.Hosts() {
		switch {
		case !takesTurns[name]:
			together = append(together, name)
		case x.plan.past.play(name, p.Name).OwesFinally: // It may still be drained, so it comes before any other is.
			drained = append(drained, name)
		default:
			waiting = append(waiting, name)
		}
	}
	workers := slices.Concat(drained, waiting)
	if len(workers) == 0 {
		return nil
	}
	p.Batches = turnsOfWorkers.Batches(workers)
	if len(together) > 0 {
		p.Batches = slices.Insert(p.Batches, 0, together)
	}
	if p.all != nil {
		finished := slices.DeleteFunc(slices.Concat(p.all...), p.hasHost)
		p.all = append(slices.Clone(p.Batches), finished)
	}
	return workers
}

// takesTurns reports whether a host is a worker that has not expired, and on which a hook at before_host of the play
// is going to run. In doubt, the hook is taken to run.
func (x *execution) takesTurns(ctx context.Context, p *PlannedPlay, h *hostState) bool {
	groups := x.plan.Hosts[h.name].Groups
	isWorker := slices.Contains(groups, "workers") && !slices.Contains(groups, "masters")
	if !isWorker || h.err != nil || h.conn == nil {
		return false
	}
	var opening *stepRun
	var toRun []*stepRun // Expressions take the results of the other steps from the log of an earlier attempt.
	for _, s := range x.stepsAhead(x.plan.Plays, h) {
		if s.play != p {
			continue
		}
		if s.isAtBeforeHost() && s.step.placed.Opens() {
			opening = s
		}
		s.earlier = x.plan.past.step(h.name, s.step.ID)
		if s.earlier.verdict == resume.Run || s.earlier.verdict == resume.Rerun {
			toRun = append(toRun, s)
		}
	}
	if opening == nil {
		return false
	}
	opening.isBeforePlay = true // No step is running, so the log has the queries in the name of the host.
	f := opening.newForesight(toRun)
	defer f.forget()
	runsHook := slices.ContainsFunc(toRun, func(s *stepRun) bool {
		return s.isAtBeforeHost() && s != opening && f.mayRun(ctx, s)
	})
	return runsHook && !f.saysExpired(ctx, opening)
}

// isAtBeforeHost reports whether the step is a hook at before_host, or opens that place.
func (s *stepRun) isAtBeforeHost() bool {
	return s.step.placed != nil && s.step.placed.Place == schema.BeforeHost
}

// mayRun reports whether a later step runs, or only the run can tell.
func (f *foresight) mayRun(ctx context.Context, s *stepRun) bool {
	if s.earlier.verdict == resume.Rerun { // Its condition is not evaluated again.
		return true
	}
	runs, err := f.wouldRun(ctx, s)
	if err != nil {
		return s.mayBe(true, s.bound().whenInParts)
	}
	return runs
}

// saysExpired reports whether the playbook says at before_host that the worker has expired.
func (f *foresight) saysExpired(ctx context.Context, opening *stepRun) bool {
	action, err := f.actionOf(ctx, opening)
	arguments, isKnown := action.(*opener)
	return err == nil && isKnown && arguments.Expired
}

// toleratesCleanup reports whether a play may begin another batch. It must not while a worker that has had its turn
// may still be drained, or all of them could end up so. In that case it notes why the run ends.
func (x *execution) toleratesCleanup(p *PlannedPlay, workers []string) bool {
	for _, name := range workers {
		if x.hosts[name].hasFailedInFinally(p) {
			x.tooManyFailures = display.Errorf("play %s: no further worker was begun, because the cleanup on %s has failed", p.Name, name)
			return false
		}
	}
	return true
}
