package launch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/notify"
	"certbook/schema/display"
)

// conclude records what a run or a check has found, writes the metrics, and sends the message about
// it, which is nil if there is nothing new, and those that have not arrived yet. It returns an event
// for each message and channel. None of this fails a run: errors are printed.
func (j *Job) conclude(ctx context.Context, c *status.Cluster, id string) (*notify.Message, []engine.Event) {
	failed := func(what string, err error) {
		if err != nil {
			fmt.Fprintf(j.cluster.opt.Notices, "%s: %s\n", what, display.Line(err.Error()))
		}
	}
	c.SetUnfinished(j.runsAfter(id, c.Outcome).Open(), RunDirFlag(j.cluster.opt.RunDir))
	store, channels, key := status.In(j.cluster.opt.RunDir), j.cluster.opt.Notify, ""
	if channels != nil {
		key = channels.Key()
	}
	news, err := store.SaveFor(c, key)
	failed("cannot save the status of the cluster", err)
	if j.cluster.opt.Metrics != "" {
		failed("--metrics", c.WriteMetrics(j.cluster.opt.Metrics))
	}
	message := c.Message(id, news)
	if channels == nil {
		return message, nil
	}
	var events []engine.Event
	for _, r := range channels.Deliver(ctx, store.Outbox(*c), message) {
		e := engine.Event{Kind: engine.Notified, Message: r.Channel}
		if r.Err != nil {
			e.Error = r.Err.Error()
			failed("cannot notify: "+r.Channel, r.Err)
		}
		events = append(events, e)
	}
	return message, events
}

// status returns what a run or a check has found. Its advice works in any directory, since it is read later.
func (j *Job) status(rep *engine.Report, next aftermath) status.Cluster {
	found := status.Of(rep, j.origin.Invocation, time.Now())
	if next.hosts != nil { // The check is newer, and has looked at everything.
		found.Hosts = slices.Clone(next.hosts)
	}
	scope := j.scope(j.origin.Invocation)
	found.Diagnose(status.Circumstances(nil, j.isOfCluster, scope))
	found.Next = next.lines(scope)
	return found
}

// undelivered reports whether an event of conclude is about a message that has not arrived.
func undelivered(e engine.Event) bool { return e.Error != "" }

// concludeRun is conclude for the end of a run. It also returns what other runs have left open.
func (j *Job) concludeRun(ctx context.Context, rep *engine.Report, next aftermath) (events []engine.Event, open []string) {
	if j.aside || j.unattended && engine.IsLocked(rep.Err) { // the latter tries again
		return nil, nil
	}
	found := j.status(rep, next)
	refused := slices.DeleteFunc(slices.Clone(rep.Order), func(name string) bool { return !errors.As(rep.Hosts[name].Err, new(*engine.AbandonedError)) })
	j.findAbandoned(ctx, &found, refused)
	if _, events = j.conclude(ctx, &found, rep.Run.ID); rep.Outcome == engine.OutcomeOK { // a failure has advice of its own
		open = found.Open(rep.Run.ID)
	}
	return events, open
}
