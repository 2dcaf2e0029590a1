package main

import (
	"errors"
	"time"

	"certbook/cmd/internal/fleet"

	"go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
)

// Workers replay running rollouts with the code in this file and that of [fleet.Driver]. A change that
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

// driver is the [fleet.Program] that keeps a rollout in the history of a workflow, and gives its tasks to workers.
type driver struct {
	state
	outer workflow.Context // ends when the rollout is cancelled
	ctx   workflow.Context // never ends
	alarm time.Time        // the earliest timer that is set; zero if that is not known
	news  bool             // something has happened since the last decision
	ended bool
}

// rollOut is the workflow of a rollout. If it is cancelled, it starts nothing, and lets running tasks end.
func rollOut(outer workflow.Context, s state) (state, error) {
	if s.Rollout == nil || len(s.Waves) == 0 || s.MaxEvents < 10 {
		return s, errors.New("this is not a rollout of certbook-fleet")
	}
	if s.Sites == nil {
		s.Sites = map[string]refusal{}
	}
	d := &driver{state: s, outer: outer}
	d.ctx, _ = workflow.NewDisconnectedContext(outer)
	if err := errors.Join(
		workflow.SetQueryHandler(d.ctx, statusQuery, func() (state, error) { return d.state, nil }),
		workflow.SetUpdateHandler(d.ctx, approveUpdate, d.approve),
		workflow.SetUpdateHandler(d.ctx, lookAgainUpdate, d.lookAgain),
	); err != nil {
		return s, err
	}
	if err := (&fleet.Driver{Rollout: d.Rollout, Program: d}).Drive(); err != nil {
		return d.state, err
	}
	if !d.ended {
		return state{}, workflow.NewContinueAsNewError(d.ctx, rolloutWorkflow, d.state)
	}
	d.remind(d.ctx)
	return d.state, nil
}

func (d *driver) approve(_ workflow.Context, wave string) (int, error) {
	d.news = true
	return d.Approve(wave), nil
}

// lookAgain does for a rollout that waits for an approval what the next start of a timer would do.
func (d *driver) lookAgain(workflow.Context) error {
	if d.Phase() != fleet.Approval || !d.Announces {
		return nil
	}
	d.LookAgain(d.Now())
	d.ReviewAll = true
	d.Scheduled, d.LooksAgain, d.news = true, true, true
	return nil
}

func (d *driver) Now() time.Time  { return workflow.Now(d.ctx) }
func (d *driver) Cancelled() bool { return d.outer.Err() != nil }

func (d *driver) Draining() bool {
	return workflow.GetInfo(d.ctx).GetCurrentHistoryLength() >= d.MaxEvents
}

func (d *driver) Store(next fleet.Decision) error {
	d.Wake, d.ended = next.Wake, next.Ended()
	return nil
}

func (d *driver) Start(t fleet.Task, done func(fleet.Result)) {
	workflow.Go(d.ctx, func(ctx workflow.Context) {
		done(d.deliver(ctx, t))
		d.news = true
	})
}

// Announce sets the timer for the next decision, and has a message sent if there is news.
func (d *driver) Announce(next fleet.Decision) {
	if !next.Wake.IsZero() && (d.alarm.IsZero() || next.Wake.Before(d.alarm)) {
		d.alarm = next.Wake
		workflow.Go(d.ctx, func(ctx workflow.Context) {
			_ = workflow.Sleep(ctx, next.Wake.Sub(workflow.Now(ctx))) // nothing cancels ctx
			if d.news = true; d.alarm.Equal(next.Wake) {
				d.alarm = time.Time{}
			}
		})
	}
	d.announce(d.ctx, next)
}

func (d *driver) Wait(fleet.Decision) (leave bool, err error) {
	err = workflow.Await(d.ctx, func() bool { return d.news || d.Cancelled() && !d.Rollout.Cancelled })
	d.news = false
	return false, err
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
			d.keepWarnings(t.Cluster, result)
			d.keepRedacted(result.RedactedSet)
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
