package engine

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// hostState is the state of one host during a run. Only one goroutine at a time works
// on a host. results is guarded by execution.mu, because other hosts read it.
type hostState struct {
	name         string
	conn         Machine       // connected, and locked if the run makes changes
	dialErr      error         // why connecting failed
	dialTime     time.Duration // time that connecting took
	lock         Held
	lockLost     bool // the lock was lost, and this is logged
	host         Host // conn, once a play has started there
	results      map[string]*stepResult
	reports      []*StepReport
	applied      []*appliedStep    // in the order of Apply
	memory       *memory           // plan: what is known
	slots        chan struct{}     // limits how many hosts are worked on; this one has a place
	pending      map[string]string // plan: path to step, for files that earlier steps would write
	silent       silentServers     // plan
	pendingOther bool              // plan: an earlier step would change something other than these files
	pendingAny   string            // plan: the earlier step that may change anything, including files
	dirty        bool              // something was changed and not reverted
	aborted      bool              // it failed because the run was cancelled
	held         bool              // it failed because of an interruption, and is not rolled back
	entered      []string          // the plays that have started there
	findings     []actionFinding
	due          time.Time // when a run will next have something to do
	outcome      Outcome
	err          error

	facts any // see Runner.Gather
}

// appliedStep is a step whose Apply was called, by this run or by earlier attempts.
type appliedStep struct {
	step    *PlannedStep
	action  Applier   // nil if this run has not applied it
	earlier []Attempt // oldest first
	final   bool      // not reverted any more: it is in finally, its batch has finished, or other hosts rely on it
	shared  bool      // the latter
}

// changes reports whether the step may have changed the host.
func (a *appliedStep) changes() bool {
	return len(a.earlier) > 0 || a.step.spec.effect(a.action) == Changes
}

// dial connects to a host unless that was already tried.
func (x *execution) dial(ctx context.Context, h *hostState) {
	if h.conn != nil || h.dialErr != nil {
		return
	}
	started := x.Now()
	h.conn, h.dialErr = x.Dial(context.WithValue(ctx, slotsKey{}, h.slots), h.name)
	h.dialTime = x.Now().Sub(started)
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.views, h.name)
}

type slotsKey struct{}

// Places returns two functions for Runner.Dial: leave gives the host's place among those that
// are worked on at once ([Runner.Forks]) to another one, because the host does not answer, and
// enter waits for a place again. ctx is that of Dial; with any other, they do nothing.
func Places(ctx context.Context) (leave, enter func()) {
	slots, _ := ctx.Value(slotsKey{}).(chan struct{})
	if slots == nil {
		return func() {}, func() {}
	}
	return func() { <-slots }, func() { slots <- struct{}{} }
}

// connect starts work on a host unless an earlier play did.
func (x *execution) connect(ctx context.Context, p *PlannedPlay, h *hostState) {
	if h.host != nil {
		return
	}
	x.dial(ctx, h)
	err := h.dialErr
	if err == nil {
		h.facts, err = x.gather(ctx, h.conn)
	}
	if err != nil {
		h.err = hostError{err}
		x.fail()
		x.emit(Event{Kind: HostUnreachable, Play: p.Name, Host: h.name, Error: h.err.Error()})
		return
	}
	h.host = h.conn
	x.emit(Event{Kind: HostConnected, Play: p.Name, Host: h.name, Millis: h.dialTime.Milliseconds()})
}

// finish records how a batch ended on a host. A later failure does not revert what it
// applied.
func (x *execution) finish(p *PlannedPlay, h *hostState) {
	for _, a := range h.applied {
		a.final = true
	}
	h.outcome = OutcomeOK
	message := ""
	if h.err != nil {
		h.outcome, message = OutcomeUnchanged, h.err.Error()
		if h.dirty {
			h.outcome = OutcomePartial
		} else if slices.ContainsFunc(h.applied, func(a *appliedStep) bool { return a.changes() }) {
			h.outcome = OutcomeReverted
		}
	}
	ended := len(x.remainingOn(p, h.name)) == 0
	if h.err == nil && !ended {
		h.outcome = h.unfinished(x.interrupted())
	}
	x.emit(Event{Kind: HostFinished, Play: p.Name, Host: h.name, Outcome: h.outcome, Error: message, Ended: ended})
}

// unfinished returns the outcome of a host without errors on which steps are left.
func (h *hostState) unfinished(interrupted bool) Outcome {
	switch {
	case interrupted:
		return OutcomeInterrupted
	case slices.ContainsFunc(h.reports, func(s *StepReport) bool { return s.Status == StatusChanged }):
		return OutcomeStopped
	}
	return OutcomeNotReached
}

// close releases the locks and closes the connections, all at once.
func (x *execution) close(ctx context.Context) {
	x.releaseRunLocks(ctx)
	all := x.finished
	for _, name := range slices.Sorted(maps.Keys(x.hosts)) {
		all = append(all, x.hosts[name])
	}
	var closing sync.WaitGroup
	closing.Go(x.observed.close)
	for _, h := range all {
		if h.conn != nil {
			closing.Go(func() {
				x.unlock(ctx, h)
				_ = h.conn.Close() // nothing is pending on this connection
			})
		}
	}
	closing.Wait()
}
