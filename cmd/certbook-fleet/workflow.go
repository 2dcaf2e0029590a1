package main

import (
	"errors"
	"slices"
	"time"

	"certbook/cmd/internal/fleet"

	"go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
)

// Workers replay running rollouts with the code in this file and that of [fleet.Rollout]. A change that
// leads to other tasks or timers needs workflow.GetVersion; TestReplay finds such changes.

// maxDeliveries ends a task whose worker fails on it again and again.
const maxDeliveries = 10

func registerWorkflows(r worker.WorkflowRegistry) {
	r.RegisterWorkflowWithOptions(rollOut, workflow.RegisterOptions{Name: rolloutWorkflow})
	r.RegisterWorkflowWithOptions(scheduled, workflow.RegisterOptions{Name: scheduledWorkflow})
	r.RegisterWorkflowWithOptions(checkSites, workflow.RegisterOptions{Name: checkWorkflow})
}

// scheduled has any worker start a rollout, from the document as it is now.
func scheduled(ctx workflow.Context, o order) error {
	ctx = workflow.WithActivityOptions(ctx, workflow.ActivityOptions{StartToCloseTimeout: 5 * time.Minute, RetryPolicy: &temporal.RetryPolicy{MaximumAttempts: maxDeliveries}})
	return workflow.ExecuteActivity(ctx, startActivity, o).Get(ctx, nil)
}

// driver does what a rollout decides.
type driver struct {
	state
	running int
	alarm   time.Time // the earliest timer that is set; zero if that is not known
	news    bool      // something has happened since the last decision

	reviewing map[string]bool // the sites that are being asked for their standings
}

// rollOut is the workflow of a rollout. If it is cancelled, it starts nothing, and lets running tasks end.
func rollOut(outer workflow.Context, s state) (state, error) {
	if s.Rollout == nil || len(s.Waves) == 0 || s.MaxEvents < 10 {
		return s, errors.New("this is not a rollout of certbook-fleet")
	}
	if s.Sites == nil {
		s.Sites = map[string]refusal{}
	}
	d := &driver{state: s, reviewing: map[string]bool{}}
	ctx, _ := workflow.NewDisconnectedContext(outer)
	if err := errors.Join(
		workflow.SetQueryHandler(ctx, statusQuery, func() (state, error) { return d.state, nil }),
		workflow.SetUpdateHandler(ctx, approveUpdate, d.approve),
	); err != nil {
		return s, err
	}
	for {
		if outer.Err() != nil {
			d.Cancel()
		}
		d.news = false
		switch full := workflow.GetInfo(ctx).GetCurrentHistoryLength() >= d.MaxEvents && !d.Cancelled; {
		case full && d.running == 0:
			return state{}, workflow.NewContinueAsNewError(ctx, rolloutWorkflow, d.state)
		case d.ReviewAll && d.running > 0: // The running tasks end first.
		case d.ReviewAll:
			d.reviewAll(ctx)
		case !full && !d.budgetInDoubt():
			if ended := d.decide(ctx); ended {
				d.remind(ctx)
				return d.state, nil
			}
		}
		if err := workflow.Await(ctx, func() bool { return d.news || outer.Err() != nil && !d.Cancelled }); err != nil {
			return d.state, err
		}
	}
}

func (d *driver) approve(_ workflow.Context, wave string) (int, error) {
	d.news = true
	approved := d.Approve(wave)
	if approved > 0 && d.Version > 0 {
		d.ReviewAll = true // Somebody may have rolled the canary back while the rollout was waiting.
	}
	return approved, nil
}

// decide starts the tasks that are next, and the timer for those after them.
func (d *driver) decide(ctx workflow.Context) (ended bool) {
	next := d.Next(workflow.Now(ctx))
	d.Wake = next.Wake
	for _, t := range next.Start {
		if slices.Contains(d.Unreviewed, t.Site) {
			d.review(ctx, t.Site)
		} else {
			d.launch(ctx, t)
		}
	}
	if !next.Wake.IsZero() && (d.alarm.IsZero() || next.Wake.Before(d.alarm)) {
		d.alarm = next.Wake
		workflow.Go(ctx, func(ctx workflow.Context) {
			_ = workflow.Sleep(ctx, next.Wake.Sub(workflow.Now(ctx))) // nothing cancels ctx
			if d.news = true; d.alarm.Equal(next.Wake) {
				d.alarm = time.Time{}
			}
		})
	}
	d.announce(ctx, next)
	return next.Ended()
}

// launch delivers a task in the background, and records its result.
func (d *driver) launch(ctx workflow.Context, t fleet.Task) {
	d.running++
	workflow.Go(ctx, func(ctx workflow.Context) {
		result := d.deliver(ctx, t)
		d.Record(t, result, workflow.Now(ctx))
		d.Silent = slices.DeleteFunc(d.Silent, func(name string) bool { return name == t.Cluster })
		d.running--
		d.news = true
	})
}

// optionsFor returns the options of an activity that only the worker of a site may run.
func (d *driver) optionsFor(site string) workflow.ActivityOptions {
	return workflow.ActivityOptions{
		TaskQueue:              siteQueue(d.Fleet, site),
		ScheduleToStartTimeout: d.AbsentAfter,
		HeartbeatTimeout:       d.AbsentAfter,
		StartToCloseTimeout:    24 * time.Hour,
		RetryPolicy:            &temporal.RetryPolicy{MaximumAttempts: 1},
	}
}

// budgetInDoubt reports whether the rollout would halt if the silent clusters had failed.
func (d *driver) budgetInDoubt() bool {
	if len(d.Silent) == 0 {
		return false
	}
	silent := map[string]bool{}
	for _, name := range d.Silent {
		silent[name] = true
	}
	worst := fleet.Rollout{Policy: d.Policy}
	for _, m := range d.Members {
		if m.Failed = m.Failed || silent[m.Name]; m.Failed {
			worst.Members = append(worst.Members, m)
		}
	}
	return worst.HaltedBy() >= 0
}

// deliver gives a task to its site until there is a result. The workflow repeats it, not the server,
// to tell a task that no worker has taken from one that may have changed something. A timeout stops no
// process, so the same task goes to the same site, which waits for that process or resumes its run.
func (d *driver) deliver(ctx workflow.Context, t fleet.Task) fleet.Result {
	options := d.optionsFor(t.Site)
	otherwise := fleet.Absent
	for range maxDeliveries {
		var result taskResult
		task := assignment{Task: t, Digest: d.Digest, Set: d.Set}
		err := workflow.ExecuteActivity(workflow.WithActivityOptions(ctx, options), taskActivity, task).Get(ctx, &result)
		if err == nil {
			delete(d.Sites, t.Site)
			d.keepOutline(t.Cluster, result)
			if result.Outcome == fleet.Changed {
				d.NewChanges++
			}
			return result.Result
		}
		if why := refusalIn(err); why != "" {
			d.Sites[t.Site] = why
			break
		}
		if t.Step == fleet.Run && otherwise != fleet.Lost {
			otherwise, options.ScheduleToStartTimeout = fleet.Lost, d.LostAfter
			d.Silent = append(d.Silent, t.Cluster)
		}
	}
	return fleet.Result{Outcome: otherwise}
}

// refusalIn returns why a delivery has certainly begun nothing, or "" if it may have.
func refusalIn(err error) refusal {
	if timeout, ok := errors.AsType[*temporal.TimeoutError](err); ok && timeout.TimeoutType() == enums.TIMEOUT_TYPE_SCHEDULE_TO_START {
		return noWorker
	}
	if refused, ok := errors.AsType[*temporal.ApplicationError](err); ok && refused.NonRetryable() {
		return refusal(refused.Type())
	}
	return ""
}
