package launch

import (
	"context"
	"fmt"
	"time"

	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/notify"
	"certbook/schema/display"
)

// conclude records what a run or a check has found, writes the metrics, and sends the message about
// it, which is nil if there is nothing new. It returns an event for each channel. None of this
// fails a run: errors are printed.
func (j *Job) conclude(ctx context.Context, c status.Cluster, id string) (*notify.Message, []engine.Event) {
	failed := func(what string, err error) {
		if err != nil {
			fmt.Fprintf(j.cluster.opt.Notices, "%s: %s\n", what, display.Line(err.Error()))
		}
	}
	news, err := status.In(j.cluster.opt.RunDir).Save(&c)
	failed("cannot save the status of the cluster", err)
	if j.cluster.opt.Metrics != "" {
		failed("--metrics", c.WriteMetrics(j.cluster.opt.Metrics))
	}
	message := c.Message(id, news)
	if j.cluster.opt.Notify == nil || message == nil {
		return message, nil
	}
	var events []engine.Event
	for _, r := range j.cluster.opt.Notify.Send(ctx, *message) {
		e := engine.Event{Kind: engine.Notified, Message: r.Channel}
		if r.Err != nil {
			e.Error = r.Err.Error()
			failed("cannot notify: "+r.Channel, r.Err)
		}
		events = append(events, e)
	}
	return message, events
}

// concludeRun is conclude for the end of a run.
func (j *Job) concludeRun(ctx context.Context, rep *engine.Report) []engine.Event {
	if j.unattended && engine.IsLocked(rep.Err) { // which tries again
		return nil
	}
	_, events := j.conclude(ctx, status.Of(rep, j.origin.Invocation, time.Now()), rep.Run.ID)
	return events
}
