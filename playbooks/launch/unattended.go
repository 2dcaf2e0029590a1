package launch

import (
	"context"
	"fmt"
	"slices"
	"time"

	"certbook/actions/gate"
	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/engine/report"
	"certbook/schema"
	"certbook/schema/display"
)

// Unattended runs the job if it would change something, and asks for no confirmation. Otherwise it
// writes no log and has no events, and the result is that of its plan. While another run works on
// the hosts, it waits, at most for about the given time.
func (j *Job) Unattended(ctx context.Context, wait time.Duration, ctl Control) (*Result, error) {
	if r, err := j.stored(ctl.ID); r != nil || err != nil {
		return r, err
	}
	ctl.Workers = ctl.Workers || j.isCheck()
	alone, o := *j, j.cluster.opt
	o.Yes, o.Queries = true, true // a run would run these programs, too
	alone.cluster, alone.unattended = j.cluster.with(o), true
	waited := time.Duration(0)
	for pause := time.Second; ; pause = min(2*pause, 5*time.Minute) {
		r, err := alone.due(ctx, Control{Stop: ctl.Stop, Workers: ctl.Workers})
		if err == nil && r.Outcome == Due {
			r, err = alone.Run(ctx, ctl)
		}
		if err != nil || r.Outcome != Busy {
			return r, err
		}
		if waited >= wait || r.Report.Run.ID == ctl.ID { // an ID is for one run
			found := status.Failed(j.origin.Invocation, r.Err.Error(), time.Now())
			j.findAbandoned(ctx, &found, nil)
			j.conclude(ctx, &found, history.NewID(time.Now().UTC()))
			return r, nil
		}
		if waited == 0 {
			fmt.Fprintf(o.Notices, "waiting up to %s for another run: %s\n", display.Duration(wait), display.Text(r.Err.Error()))
		}
		select {
		case <-time.After(pause):
			waited += pause
		case <-ctl.Stop:
			return nil, ErrInterrupted
		case <-ctx.Done():
			return nil, ErrInterrupted
		}
	}
}

// due finds out whether a run is to follow. If not, or if it cannot be found out, it concludes the
// check.
func (j *Job) due(ctx context.Context, ctl Control) (*Result, error) {
	r, err := j.Check(ctx, "", ctl)
	if err != nil {
		return nil, err
	}
	if other := j.recovery(ctx, r); other != nil {
		*j = *other // which is the copy that Unattended has made
		return j.due(ctx, ctl)
	}
	refused := j.cleanupRefusal(j.missedCleanups())
	if refused != nil && (r.Outcome.OK() || j.onlyWorkersFail(r)) { // It is reported like any other failure of a timer.
		r.Outcome, r.Err = Failed, refused
	} else if r.Outcome == Due || j.onlyWorkersFail(r) {
		r.Outcome, r.Err = j.decide(ctx, r.Report)
		r.aftermath = j.lookAfterFailure(ctx, r)
		r.Next = r.aftermath.lines(j.Scope())
	}
	switch r.Outcome {
	case Due, Busy, Interrupted:
		return r, nil
	case Postponed:
		for _, reason := range report.NotNow(r.Report, r.Report.Postponed()) {
			fmt.Fprintf(j.cluster.opt.Notices, "not now: %s\n", display.Line(reason))
		}
	}
	findNoKubectl(r)
	found := j.status(r.Report, r.aftermath)
	if r.Err != nil {
		found.Fail(r.Err.Error())
	}
	j.findAbandoned(ctx, &found, slices.DeleteFunc(slices.Clone(r.Report.Order), func(name string) bool { return r.Report.Hosts[name].Unreachable }))
	if j.cluster.opt.BreakLock && r.Outcome == NotDue && len(found.Locks) > 0 {
		r.Outcome = Due // to clean up
		return r, nil
	}
	message, sent := j.conclude(ctx, &found, r.Report.Run.ID)
	if message != nil {
		r.News = message.Text
	}
	r.Unfinished = found.Open("")
	r.Urgent = isUrgent(r.Report, sent)
	r.Attention = r.Attention || r.Urgent || r.Unfinished != nil
	return r, nil
}

// findNoKubectl adds a finding for the hosts of a plan that could not lock the cluster without kubectl.
// Otherwise nobody would know until something is due.
func findNoKubectl(r *Result) {
	if gate.Unlocked(r.Report) == "" {
		return
	}
	for name, steps := range r.Report.Steps {
		if slices.ContainsFunc(steps, func(s *engine.StepReport) bool {
			lock, _ := s.Outputs.(gate.ClusterLock)
			return lock.Reason == gate.NoKubectl
		}) {
			r.Attention = true
			r.Report.Hosts[name].Findings = append(r.Report.Hosts[name].Findings, engine.Finding{
				What: display.Message("there is no kubectl to lock the cluster, so a timer will renew nothing"),
				Cure: display.Message("install kubectl in /usr/bin or /usr/local/bin"),
			})
		}
	}
}

// NotStarted tells the channels that an unattended run could not even begin, as when a document has
// a mistake. That happens again every time, so the message is not kept.
func (c *Cluster) NotStarted(ctx context.Context, reason error) {
	if c.opt.Notify == nil {
		return
	}
	text, _ := schema.Scrub("", reason.Error())
	found := status.Failed(&engine.Invocation{Cluster: c.opt.Name, Inventory: c.opt.Inventory}, text, time.Now())
	for _, r := range c.opt.Notify.Send(ctx, *found.Message(history.NewID(found.Checked), nil)) {
		if r.Err != nil {
			fmt.Fprintf(c.opt.Notices, "cannot notify: %s: %s\n", r.Channel, display.Line(r.Err.Error()))
		}
	}
}

// decide returns Due if a run may make the changes of a plan: not where another run is working, or
// could be working unnoticed.
func (j *Job) decide(ctx context.Context, rep *engine.Report) (Outcome, error) {
	if reason := gate.Unlocked(rep); reason != "" && !j.recovering(rep) {
		return Failed, refusal{display.Message("something is due, but nothing was changed: the cluster cannot be locked, so another run could be working on it: %s", reason) +
			"\nnext: " + display.Message("check the API server, then renew with 'certbook run', or 'certbook run recover' if certificates have expired")}
	}
	locks, _ := j.readLocks(ctx, rep.Order) // the run would find out, too, but each try would leave a log
	if err := living(locks); err != nil {
		return Busy, err
	}
	return Due, nil
}
