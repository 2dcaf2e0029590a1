package engine

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"certbook/schema/display"
)

// defaultForks is how many hosts a run works on at once, unless Runner.Forks says otherwise.
const defaultForks = 10

// plays runs the plays in order.
func (x *execution) plays(ctx context.Context) {
	for i := range x.plan.Plays {
		if !x.checkBeforeChanges(ctx, x.plan.Plays[i:]) {
			return
		}
		if p := &x.plan.Plays[i]; !p.runsLast && !x.play(ctx, p) {
			return
		}
	}
}

// play runs a play batch by batch, and reports whether the run continues.
func (x *execution) play(ctx context.Context, p *PlannedPlay) bool {
	if x.halted(ctx) {
		return false
	}
	x.emit(Event{Kind: PlayStarted, Play: p.Name, Hosts: p.Hosts()})
	if !x.queryExcluded(ctx, p) {
		return false
	}
	x.observed.note(x.hosts)
	failed := x.refusalsIn(p)
	takingTurns := x.divideWorkers(ctx, p)
	for _, batch := range p.Batches {
		x.regainRunLocks(ctx)
		if x.halted(ctx) || !x.toleratesCleanup(p, takingTurns) {
			return false
		}
		failed += x.batch(ctx, p, batch)
		if !x.tolerates(p, failed) || ctx.Err() != nil {
			return false
		}
	}
	return true
}

// tolerates reports whether a play goes on after so many of its hosts have failed. If not, it notes why the run ends.
func (x *execution) tolerates(p *PlannedPlay, failed int) bool {
	if failed > p.maxFailures && p.continues() {
		x.tooManyFailures = display.Errorf("play %s: %d of %d hosts have failed; max_failures is %d",
			p.Name, failed, len(p.Hosts()), p.maxFailures)
	}
	return failed <= p.maxFailures
}

// batch runs a play on a batch of hosts, and returns how many of them have failed. All hosts finish a step
// before the next one starts.
func (x *execution) batch(ctx context.Context, p *PlannedPlay, batch []string) int {
	failedInEarlierPlay := func(name string) bool { return x.hosts[name].err != nil }
	names := slices.DeleteFunc(slices.Clone(batch), failedInEarlierPlay)
	if p.isImplied { // The playbook's own plays decide what it means that a host cannot be reached.
		x.forEachHost(names, func(h *hostState) { x.dial(ctx, h) })
		names = slices.DeleteFunc(names, func(name string) bool { return x.hosts[name].dialErr != nil })
	}
	if len(p.Batches) > 1 {
		x.emit(Event{Kind: BatchStarted, Play: p.Name, Hosts: names})
	}
	if x.hostsAreIndependent(p) {
		x.forEachHost(names, func(h *hostState) { x.playOnOneHost(ctx, p, h) })
		return x.failures(names)
	}
	x.forEachHost(names, func(h *hostState) {
		x.connect(ctx, p, h)
		x.enterPlay(p, h)
	})
	for i := range p.Steps {
		if !x.batchGoesOn(ctx, p, names) {
			break
		}
		x.stepOnBatch(ctx, p, &p.Steps[i], names)
	}
	cancelled := ctx.Err() != nil // A cancelled run stops at once, and its log lists what is left.
	if x.failures(names) > 0 && !x.plan.Run.Plan && !cancelled {
		x.rollbackBatch(ctx, p, names)
	}
	x.endPlay(ctx, p, names)
	return x.failures(names)
}

// batchGoesOn reports whether the hosts of a batch may start another step.
func (x *execution) batchGoesOn(ctx context.Context, p *PlannedPlay, names []string) bool {
	if x.halted(ctx) {
		return false
	}
	return p.continues() || x.failures(names) == 0
}

// stepOnBatch runs a step on the hosts of a batch.
func (x *execution) stepOnBatch(ctx context.Context, p *PlannedPlay, step *PlannedStep, names []string) {
	if !step.Once && !step.asks() {
		x.forEachHost(names, func(h *hostState) { x.stepOnHost(ctx, p, step, h) })
		return
	}
	// The hosts take turns, because each of them only runs the step if none before it has, or a person answers for each.
	for _, name := range names {
		if x.batchGoesOn(ctx, p, names) {
			x.stepOnHost(ctx, p, step, x.hosts[name])
		}
	}
}

// stepOnHost runs a step on a host; a step with each runs for one item after the other.
func (x *execution) stepOnHost(ctx context.Context, p *PlannedPlay, step *PlannedStep, h *hostState) {
	endedEarlier := slices.Contains(p.ended, h.name)
	for i, item := range step.itemsFor(h.name) {
		if h.err != nil {
			return
		}
		if endedEarlier && !item.takesLock() { // A resumed run only takes the locks of such a play again.
			continue
		}
		if i > 0 && x.halted(ctx) {
			return
		}
		x.step(ctx, p, item, h)
	}
}

// endPlay runs the steps in finally, and ends the play on these hosts. Only a cancelled context keeps
// finally from running.
func (x *execution) endPlay(ctx context.Context, p *PlannedPlay, names []string) {
	for _, name := range names {
		x.markOriginalsReverted(p, x.hosts[name])
	}
	for i := range p.Finally {
		if ctx.Err() != nil {
			break
		}
		step, together := &p.Finally[i], max(1, len(names))
		if step.asks() { // A person answers for one host after the other.
			together = 1
		}
		for hosts := range slices.Chunk(names, together) {
			x.forEachHost(hosts, func(h *hostState) { x.finallyOnHost(ctx, p, step, h) })
		}
	}
	x.forEachHost(names, func(h *hostState) {
		cancelled := h.err == nil && ctx.Err() != nil
		if cancelled && x.onlyFinallyLeft(p, h) { // The error makes a resumed run do the rest.
			h.err = fmt.Errorf("finally: %w", ctx.Err())
			h.aborted = true
		}
		x.finish(p, h)
	})
}

// finallyOnHost runs a step in finally, with all of its items, unless the host could not be reached.
func (x *execution) finallyOnHost(ctx context.Context, p *PlannedPlay, step *PlannedStep, h *hostState) {
	if h.host == nil {
		return
	}
	for i, item := range step.itemsFor(h.name) {
		if i > 0 && ctx.Err() != nil {
			return
		}
		x.finallyStep(ctx, p, item, h)
	}
}

// finallyStep runs a step even if the host has failed. Its changes are not part of the play: they are not
// reverted, and they only make the host dirty if the step fails.
func (x *execution) finallyStep(ctx context.Context, p *PlannedPlay, step *PlannedStep, h *hostState) {
	earlierErr := h.err
	wasDirty := h.dirty
	appliedBefore := len(h.applied)

	h.err = nil
	x.step(ctx, p, step, h)

	// A harmless command counts as well, because it may have been there to clean up.
	failedHalfway := h.err != nil && !h.isAtGate() && len(h.applied) > appliedBefore
	h.dirty = wasDirty || failedHalfway
	h.applied = h.applied[:appliedBefore]
	x.tellHooksOfFailure(p, h)
	switch {
	case earlierErr != nil && h.err != nil:
		h.err = fmt.Errorf("%w; then %v", earlierErr, h.err)
	case earlierErr != nil:
		h.err = earlierErr
	}
}

// hostsAreIndependent reports whether each host can do all steps of a play without waiting for the others.
// That is so in a plan whose steps only read, if nothing depends on another host. 'certbook check' is such a plan.
func (x *execution) hostsAreIndependent(p *PlannedPlay) bool {
	if !x.plan.Run.Plan || !p.continues() || len(p.Finally) > 0 {
		return false
	}
	for i := range p.Steps {
		if !p.Steps[i].onlyReadsOwnHost() {
			return false
		}
	}
	return true
}

// onlyReadsOwnHost reports whether a step changes nothing, and needs nothing from another host.
func (s *PlannedStep) onlyReadsOwnHost() bool {
	involvesOtherHosts := s.Once || s.On != ""
	if involvesOtherHosts || s.items != nil || s.own != nil {
		return false
	}
	for _, bound := range s.bounds() {
		conditionReadsOthers := bound.when != nil && bound.when.Remote
		if bound.effect != Reads || conditionReadsOthers {
			return false
		}
		for _, e := range bound.exprs {
			if e.Remote {
				return false
			}
		}
	}
	return true
}

// allPlaysIndependent reports whether each host can do the whole plan without the others. The run then
// connects to a host when its turn comes, so that only a few connections are open at once.
func (x *execution) allPlaysIndependent() bool {
	for i := range x.plan.Plays {
		if !x.hostsAreIndependent(&x.plan.Plays[i]) {
			return false
		}
	}
	return true
}

// playOnOneHost runs all steps of a play whose hosts are independent. After the last play it closes the connection.
func (x *execution) playOnOneHost(ctx context.Context, p *PlannedPlay, h *hostState) {
	x.connect(ctx, p, h)
	endedEarlier := slices.Contains(p.ended, h.name)
	for i := range p.Steps {
		if h.err == nil && !x.halted(ctx) && !endedEarlier {
			x.step(ctx, p, &p.Steps[i], h)
		}
	}
	x.finish(p, h)
	isLastPlay := p == &x.plan.Plays[len(x.plan.Plays)-1]
	if isLastPlay && h.conn != nil {
		_ = h.conn.Close() // Nothing is pending on this connection.
		h.conn = nil
		h.host = nil
		x.forgetHost(h)
	}
}

// forEachHost works on several hosts in parallel, and returns when all are done.
func (x *execution) forEachHost(names []string, work func(*hostState)) {
	forks := x.Forks
	if forks <= 0 {
		forks = defaultForks
	}
	slots := make(chan struct{}, forks)
	if len(names) == 1 { // Starting a goroutine and growing its stack for each step would only cost time.
		h := x.hosts[names[0]]
		slots <- struct{}{}
		h.slots = slots
		work(h)
		<-slots
		return
	}
	var wg sync.WaitGroup
	for _, name := range names {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			x.hosts[name].slots = slots
			work(x.hosts[name])
		})
	}
	wg.Wait()
}

// failures returns how many of these hosts have failed.
func (x *execution) failures(names []string) int {
	n := 0
	for _, name := range names {
		if x.hosts[name].err != nil {
			n++
		}
	}
	return n
}
