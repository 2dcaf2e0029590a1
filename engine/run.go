package engine

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"certbook/engine/language"
	"certbook/schema/display"
)

// Runner runs plans. It has no access to the outside except through its fields.
type Runner struct {
	// Dial connects to a host of the plan. It is called at most once per run and host, and once more
	// if a step has to read a host before the run is connected to it.
	Dial func(ctx context.Context, name string) (Machine, error)

	// Emit receives every event, one at a time and in order. If it returns an error,
	// the run stops, because nothing is done that cannot be logged.
	Emit func(Event) error

	Now   func() time.Time
	Sleep func(ctx context.Context, d time.Duration) error
	Rand  func() float64 // returns a random number from 0 to 1, for jitter

	Forks int // how many hosts to work on at once; 0 is 10

	// Queries lets a plan run the programs that documents name for queries.
	Queries bool

	// Notify sends messages about the end of a run, and returns an event for each. It is called
	// before the run's last event, so that the log has them. It may be nil.
	Notify func(ctx context.Context, rep *Report) []Event

	// Earlier has the events of the runs that this one resumes, so that the report is about all of
	// them. The run adds its own. It may be nil.
	Earlier *Replay

	// Lock says in whose name hosts are locked.
	Lock Locking

	// Stop ends the run after the current steps when it is closed. Cancelling the
	// context ends it at once.
	Stop <-chan struct{}

	// Gather reads what expressions see as facts, after connecting to a host.
	//
	// Deprecated: use the outputs of a step.
	Gather func(ctx context.Context, p Probe) (any, error)
}

// Run runs the plan. If plan.Run.Plan is set, it finds out what the plan would change,
// and changes nothing. It always returns a report; errors are in Report.Err.
func (r *Runner) Run(ctx context.Context, plan *Plan, origin Origin) *Report {
	r, err := r.checked(plan)
	if err != nil {
		return &Report{Run: plan.Run, Outcome: OutcomeUnchanged, Err: err}
	}
	x := newExecution(r, plan)
	x.undoes, x.undecided = origin.Undoes, plan.Undecided(r.Lock.Flag)
	origin.Playbook, origin.Documents, origin.Plan = plan.Name, plan.Documents, plan.Run.Plan
	names := plan.HostNames()
	x.actions = Registry{}
	if !plan.Run.Plan {
		x.fold = cmp.Or(r.Earlier, &Replay{})
		maps.Copy(x.actions, x.fold.Registry)
	}
	maps.Copy(x.actions, plan.actions())
	x.emit(Event{Kind: RunStarted, Hosts: names, Origin: &origin})
	if x.fold != nil && r.Earlier == nil {
		x.fold.inherit(plan.past)
	}
	if x.undecided != nil {
		return x.report(ctx, names)
	}
	if !x.halted(ctx) && !x.allSeparable() { // all hosts, so that the report names all that cannot be reached
		x.each(plan.machines(), func(h *hostState) { x.dial(ctx, h) })
	}
	if x.reachedElsewhere() && x.lock(ctx) {
		x.inherit()
		x.plays(ctx)
		x.closeOpen(ctx)
	}
	x.close(ctx)
	return x.report(ctx, names)
}

func newExecution(r *Runner, plan *Plan) *execution {
	x := &execution{
		Runner: r, plan: plan, secrets: plan.secrets.clone(), specs: plan.specs(), reads: sync.OnceValue(plan.readOutputs),
		hosts: map[string]*hostState{}, views: map[string]map[string]any{}, controllerFiles: map[string]string{}, ranOn: map[string]string{},
	}
	maps.Copy(x.ranOn, plan.past.ranOn)
	for _, name := range plan.HostNames() {
		x.hosts[name] = &hostState{name: name, results: map[string]*stepResult{}, findings: slices.Clone(plan.past.findings[name]), due: plan.past.due[name]}
	}
	for _, name := range slices.Concat(plan.excludedHosts(), plan.machines()) {
		if x.hosts[name] == nil {
			x.hosts[name] = &hostState{name: name, results: map[string]*stepResult{}}
			x.others = append(x.others, x.hosts[name])
		}
	}
	if plan.original != nil {
		x.original = newExecution(r, plan.original)
		x.original.secrets, x.original.anyFailed = x.secrets, true
	}
	return x
}

// execution is the state of one run.
type execution struct {
	*Runner
	plan     *Plan
	undoes   string          // the run that this one rolls back
	secrets  *secrets        // those of the plan, and values that expressions derive from them during the run
	actions  Registry        // of the plan, and of earlier attempts
	specs    map[string]Spec // by step
	hosts    map[string]*hostState
	others   []*hostState // hosts that no play works on: --limit excludes them, or only steps of other hosts run there
	finished []*hostState // hosts that an earlier run has finished, but may have left locked

	observed observedHosts // how steps read other hosts than their own

	reads            func() outputReads
	original         *execution // of a rollback: evaluates the expressions of the operation
	undecided        error      // why the run cannot start
	changedElsewhere bool       // something stays changed that makes no host of this run dirty

	mu              sync.Mutex                // guards writing events, hosts' results, and what follows
	fold            *Replay                   // of the operation; nil for a plan
	views           map[string]map[string]any // hosts as expressions see them
	ranOn           map[string]string         // by step that runs once: the host on which it has run
	anyPendingOther bool                      // plan: on some host an earlier step would change something other than files
	controllerFiles map[string]string         // plan: files on the controller that earlier steps would write, with host/step
	anyFailed       bool                      // a step has failed, or a host could not be reached
	logErr          error                     // why events can no longer be logged
	interruptLogged bool                      // an interrupt was logged
	tooMany         error                     // why the run ended although its play continues after a failure
	runLockErr      error                     // why a lock of an action was lost
	runLocks        []*heldRunLock            // the locks of actions
}

func (x *execution) emit(e Event) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if bare := e; x.fold != nil { // also what cannot be logged
		bare.Run, bare.Outputs = x.plan.Run.ID, nil // the report has all outputs
		x.fold.add(bare, x.actions[e.Action])
	}
	if x.logErr != nil {
		return
	}
	e = x.secrets.event(e)
	e.Time, e.Run = x.Now().UTC(), x.plan.Run.ID
	if err := x.Emit(e); err != nil {
		x.logErr = fmt.Errorf("event log: %w", err)
	}
}

// halted reports whether no further step may start, and logs an interrupt once.
func (x *execution) halted(ctx context.Context) bool {
	stop := ctx.Err() != nil
	select {
	case <-x.Stop:
		stop = true
	default:
	}
	x.mu.Lock()
	broken := x.logErr != nil
	announce := stop && !broken && !x.interruptLogged
	x.interruptLogged = x.interruptLogged || announce
	taken := x.runLockErr != nil
	x.mu.Unlock()
	if announce {
		x.emit(Event{Kind: Interrupted, Message: "no further step is started"})
	}
	return stop || broken || taken
}

// interrupted reports whether an interrupt was logged.
func (x *execution) interrupted() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.interruptLogged
}

// eventLogErr returns why events can no longer be logged, or nil.
func (x *execution) eventLogErr() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.logErr
}

// plays runs the plays in order.
func (x *execution) plays(ctx context.Context) {
	for i := range x.plan.Plays {
		if !x.play(ctx, &x.plan.Plays[i]) {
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
	failed := 0
	for _, batch := range p.Batches {
		if x.halted(ctx) {
			return false
		}
		failed += x.batch(ctx, p, batch)
		if failed > p.maxFailures && p.continues() {
			x.tooMany = display.Errorf("play %s: %d of %d hosts have failed; max_failures is %d", p.Name, failed, len(p.Hosts()), p.maxFailures)
		}
		if failed > p.maxFailures || ctx.Err() != nil {
			return false
		}
	}
	return true
}

// batch runs a play on a batch of hosts, step by step, and returns how many of them have failed.
func (x *execution) batch(ctx context.Context, p *PlannedPlay, names []string) int {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return x.hosts[name].err != nil }) // failed in an earlier play with "continue"
	if len(p.Batches) > 1 {
		x.emit(Event{Kind: BatchStarted, Play: p.Name, Hosts: names})
	}
	if x.separable(p) {
		x.each(names, func(h *hostState) { x.alone(ctx, p, h) })
		return x.failures(names)
	}
	x.each(names, func(h *hostState) {
		x.connect(ctx, p, h)
		x.adopt(p, h)
	})
	for i := range p.Steps {
		step := &p.Steps[i]
		if x.halted(ctx) || !p.continues() && x.failed(names) {
			break
		}
		work := func(h *hostState) {
			for i, one := range step.itemsFor(h.name) {
				if h.err == nil && (!slices.Contains(p.ended, h.name) || one.locks()) && (i == 0 || !x.halted(ctx)) {
					x.step(ctx, p, one, h)
				}
			}
		}
		if !step.Once {
			x.each(names, work)
			continue
		}
		for _, name := range names { // one by one, as the others only run it if this one does not
			if !x.halted(ctx) && (p.continues() || !x.failed(names)) {
				work(x.hosts[name])
			}
		}
	}
	if x.failed(names) && !x.plan.Run.Plan && ctx.Err() == nil { // else stop at once: the log lists what is left
		x.rollbackBatch(ctx, p, names)
	}
	x.conclude(ctx, p, names)
	return x.failures(names)
}

// conclude runs finally of a play, and ends the play on these hosts.
func (x *execution) conclude(ctx context.Context, p *PlannedPlay, names []string) {
	for _, name := range names {
		x.rolledBack(p, x.hosts[name])
	}
	for i := range p.Finally {
		if ctx.Err() != nil { // stop at once
			break
		}
		step := &p.Finally[i]
		x.each(names, func(h *hostState) {
			for i, one := range step.itemsFor(h.name) {
				if h.host != nil && (i == 0 || ctx.Err() == nil) {
					x.finally(ctx, p, one, h)
				}
			}
		})
	}
	x.each(names, func(h *hostState) {
		if h.err == nil && ctx.Err() != nil && x.onlyFinallyLeft(p, h) {
			h.err, h.aborted = fmt.Errorf("finally: %w", ctx.Err()), true // a resumed run does it
		}
		x.finish(p, h)
	})
}

// separable reports whether each host can do all steps of a play without waiting for the
// others: in a plan, if the steps only read, and nothing depends on another host.
func (x *execution) separable(p *PlannedPlay) bool {
	if !x.plan.Run.Plan || !p.continues() || len(p.Finally) > 0 {
		return false
	}
	return !slices.ContainsFunc(p.Steps, func(s PlannedStep) bool {
		if s.Once || s.On != "" || s.items != nil || s.own != nil {
			return true
		}
		for _, b := range s.hosts {
			if b.effect != Reads || b.when != nil || slices.ContainsFunc(slices.Collect(maps.Values(b.exprs)), func(e *language.Expression) bool { return e.Remote }) {
				return true
			}
		}
		return false
	})
}

// allSeparable reports whether each host can do the whole plan without the others. It is then
// connected to when its turn comes, so that only a few connections are open at once.
func (x *execution) allSeparable() bool {
	for i := range x.plan.Plays {
		if !x.separable(&x.plan.Plays[i]) {
			return false
		}
	}
	return true
}

// alone does all steps of a separable play on a host. After the last play it closes the
// connection, so that a check of many hosts has only a few at a time.
func (x *execution) alone(ctx context.Context, p *PlannedPlay, h *hostState) {
	x.connect(ctx, p, h)
	for i := range p.Steps {
		if h.err == nil && !x.halted(ctx) && !slices.Contains(p.ended, h.name) {
			x.step(ctx, p, &p.Steps[i], h)
		}
	}
	x.finish(p, h)
	if h.conn != nil && p == &x.plan.Plays[len(x.plan.Plays)-1] {
		_ = h.conn.Close() // nothing is pending on this connection
		h.conn, h.host, h.memory = nil, nil, nil
	}
}

// finally runs a step even if the host has failed, and after a first interrupt. Its
// changes are not part of the play: they are not reverted, and do not make a host dirty
// unless the step fails.
func (x *execution) finally(ctx context.Context, p *PlannedPlay, step *PlannedStep, h *hostState) {
	before, dirty, applied := h.err, h.dirty, len(h.applied)
	h.err = nil
	x.step(ctx, p, step, h)
	incomplete := h.err != nil && len(h.applied) > applied // also a harmless command may have been there to clean up
	h.dirty, h.applied = dirty || incomplete, h.applied[:applied]
	switch {
	case before != nil && h.err != nil:
		h.err = fmt.Errorf("%w; then %v", before, h.err)
	case before != nil:
		h.err = before
	}
}

// each works on several hosts in parallel.
func (x *execution) each(names []string, work func(*hostState)) {
	forks := x.Forks
	if forks <= 0 {
		forks = 10
	}
	slots := make(chan struct{}, forks)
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

func (x *execution) failed(names []string) bool { return x.failures(names) > 0 }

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

// fail records that something has failed.
func (x *execution) fail() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.anyFailed = true
}
