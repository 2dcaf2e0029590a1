package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"time"

	"certbook/actions/certs/overview"
	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/audit"
	"certbook/engine/history"
	"certbook/schema"
)

// Control is how a caller follows and stops one run or plan. All fields may be zero.
type Control struct {
	// ID is from [history.NewID]. A caller that may have to try again makes it beforehand: if the
	// run exists, its result is returned and nothing is started.
	ID string

	// Events gets each event after the log has it, one at a time. The run waits for it.
	Events func(engine.Event)

	// Stop ends the run after the current steps when it is closed. Cancelling the context ends it
	// at once.
	Stop <-chan struct{}

	// Workers adds a check of the inventory's workers to the result. Those that cannot be reached are only named.
	Workers bool

	// Alter changes the runner of a run before it starts, so that tests can cause faults.
	Alter func(*engine.Runner)
}

// Run makes the changes. It writes the log, records the status, and sends the messages.
func (j *Job) Run(ctx context.Context, ctl Control) (*Result, error) {
	if r, err := j.stored(ctl.ID); r != nil || err != nil {
		return r, err
	}
	ctl.Workers = ctl.Workers || j.isCheck()
	informed := *j
	informed.missed = j.missedCleanups()
	if err := j.cleanupRefusal(informed.missed); err != nil {
		return nil, err
	}
	j, err := informed.breaking(ctx)
	if err != nil {
		return nil, err
	}
	earlier, err := j.cluster.fold(j.origin.Resumes)
	if err != nil {
		return nil, err
	}
	plan, err := j.compile(ctl.ID, false)
	if err != nil {
		return nil, err
	}
	log, err := j.createLog(plan.Run.ID)
	if err != nil {
		return nil, err
	}
	j.keepPlaybook(plan.Run.ID)
	if j.key != nil {
		log.SignWith(j.key)
	}
	var failed error
	r := j.execute(ctx, plan, earlier, ctl, func(e engine.Event) error {
		failed = log.Write(e)
		return failed
	})
	r.Log, r.LogErr = j.cluster.runs().Log(plan.Run.ID), cmp.Or(failed, log.Close())
	r.checkpoint, r.signature = log.LastCheckpoint()
	return r, nil
}

// createLog creates the log of a run.
func (j *Job) createLog(run string) (*audit.Log, error) {
	log, err := j.cluster.runs().Create(run)
	if errors.As(err, new(*history.UntrustedError)) {
		return nil, fmt.Errorf("--run-dir: %w, so resume and rollback would not trust the log of this run\nnext: use a --run-dir that only you can write to, including its parent directories", err)
	}
	if err != nil {
		return nil, logError{fmt.Errorf("--run-dir: %w", err)}
	}
	return log, nil
}

// Plan finds out what a run would change, and writes a log. If the log cannot be written, as on a
// full disk, it goes on, unless it runs queries.
func (j *Job) Plan(ctx context.Context, ctl Control) (*Result, error) {
	plan, err := j.compile(ctl.ID, true)
	if err != nil {
		return nil, err
	}
	if j.continues == nil { // The variables of a rollback come from a log.
		j.warnOfUnused(plan)
	}
	for _, m := range j.missedCleanups() {
		j.cluster.noticeOnce("warning: " + describeMissed(m))
	}
	log, failed := j.cluster.runs().CreatePlan(plan.Run.ID)
	if failed != nil && j.cluster.opt.Queries {
		return nil, logError{fmt.Errorf("--run-queries: %w", failed)}
	}
	r := j.execute(ctx, plan, nil, ctl, func(e engine.Event) error {
		if failed == nil {
			failed = log.Write(e)
		}
		if j.cluster.opt.Queries {
			return failed
		}
		return nil
	})
	if r.LogErr = failed; log != nil {
		r.LogErr = cmp.Or(failed, log.Close())
	}
	return r, nil
}

// Check is a plan without a log. Unless warn is empty, certificates that expire within this time,
// such as "30d", count as due.
func (j *Job) Check(ctx context.Context, warn string, ctl Control) (*Result, error) {
	check, docs := *j, *j.docs
	if check.docs = &docs; warn != "" {
		docs.set = maps.Clone(docs.set)
		docs.set["renew_before"] = schema.Literal(warn, "--warn")
	}
	plan, err := check.compile(ctl.ID, true)
	if err != nil {
		return nil, err
	}
	return check.execute(ctx, plan, nil, ctl, func(engine.Event) error { return nil }), nil
}

// execute runs a plan. Each event goes to log first, then to the caller.
func (j *Job) execute(ctx context.Context, plan *engine.Plan, earlier *engine.Replay, ctl Control, log func(engine.Event) error) *Result {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	d := j.cluster.dialer(j.docs.inventory)
	d.plan = plan
	origin := j.fullOrigin()
	origin.Playbook, origin.Documents = plan.Name, plan.Documents
	var open []string
	var sent []engine.Event
	var next *aftermath // A run finds it before it sends its messages, and a plan at its end.
	runner := &engine.Runner{
		Dial: d.dial, Now: time.Now, Sleep: sleep, Rand: rand.Float64, Forks: d.Forks, Queries: d.Queries,
		Lock: j.locking(), Stop: ctl.Stop, Earlier: earlier, FromOverlay: j.docs.overlaySteps(),
		Notify: func(ctx context.Context, rep *engine.Report) []engine.Event {
			if ctl.Workers {
				j.addWorkers(ctx, rep, ctl.Stop)
			}
			reportMissedCleanups(rep, j.missed)
			j.findOverdue(rep)
			next = new(j.lookAfterFailure(ctx, newResult(rep, origin)))
			sent, open = j.concludeRun(ctx, rep, *next)
			return sent
		},
		Emit: func(e engine.Event) error {
			err := log(e)
			if err == nil && ctl.Events != nil {
				ctl.Events(e)
			}
			return err
		},
	}
	if !plan.Run.Plan {
		origin.Previous = j.cluster.runs().Previous(plan.Run.ID)
		if ctl.Alter != nil {
			ctl.Alter(runner)
		}
	}
	rep := runner.Run(ctx, plan, origin)
	if plan.Run.Plan { // A run has done this before its messages.
		if ctl.Workers {
			j.addWorkers(ctx, rep, ctl.Stop)
		}
		j.findOverdue(rep)
	}
	r := newResult(rep, origin)
	if next == nil {
		next = new(j.lookAfterFailure(ctx, r))
	}
	overview.Diagnose(rep, status.Circumstances(nil, j.isOfCluster, j.Scope()))
	if next.check != nil {
		next.shareWith(rep)
	}
	r.aftermath = *next
	r.Next = next.lines(j.Scope())
	r.Unfinished = open
	if j.unattended {
		r.Urgent = isUrgent(rep, sent)
		r.Attention = r.Attention || r.Urgent || open != nil
	}
	return r
}

func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
