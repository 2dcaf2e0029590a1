// Package monitoring tells those who watch a cluster what a run has found: it saves the status, writes the metrics
// and sends the messages. It also finds the problems that would let a timer fail without anybody noticing.
package monitoring

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/engine/notify"
	"certbook/schema"
	"certbook/schema/display"
)

// Publisher has the places to which the results of runs go.
type Publisher struct {
	RunDir   string         // The status is saved here.
	Metrics  string         // a file; "" is none
	Channels *notify.Config // may be nil
	Notices  io.Writer      // gets the errors, none of which fails a run
}

// Sent is what has become of the messages about a run.
type Sent struct {
	Message *notify.Message // nil if there is nothing new to say
	Events  []engine.Event  // one for each message and channel
}

// HasFailed reports whether a message has not arrived.
func (s Sent) HasFailed() bool {
	return slices.ContainsFunc(s.Events, func(e engine.Event) bool { return e.Error != "" })
}

// Publish saves what the run or check with an ID has found, writes the metrics, and sends the message about it. It
// also sends the earlier messages that have not arrived yet.
func (p Publisher) Publish(ctx context.Context, found *status.Cluster, id string) Sent {
	store := status.In(p.RunDir)
	channelsKey := ""
	if p.Channels != nil {
		channelsKey = p.Channels.Key()
	}
	news, err := store.SaveFor(found, channelsKey)
	p.printError("cannot save the status of the cluster", err)
	if p.Metrics != "" {
		p.printError("--metrics", found.WriteMetrics(p.Metrics))
	}
	sent := Sent{Message: found.Message(id, news)}
	if p.Channels == nil {
		return sent
	}
	for _, delivery := range p.Channels.Deliver(ctx, store.Outbox(*found), sent.Message) {
		e := engine.Event{Kind: engine.Notified, Message: delivery.Channel}
		if delivery.Err != nil {
			e.Error = delivery.Err.Error()
			p.printError("cannot notify: "+delivery.Channel, delivery.Err)
		}
		sent.Events = append(sent.Events, e)
	}
	return sent
}

// NotStarted tells the channels that an unattended run could not even begin. That happens again every time, so the
// message is not kept.
func (p Publisher) NotStarted(ctx context.Context, run *engine.Invocation, reason error) {
	if p.Channels == nil {
		return
	}
	text, _ := schema.Scrub("", reason.Error())
	found := status.Failed(run, text, time.Now())
	for _, delivery := range p.Channels.Send(ctx, *found.Message(history.NewID(found.Checked), nil)) {
		p.printError("cannot notify: "+delivery.Channel, delivery.Err)
	}
}

// printError prints an error, unless it is nil.
func (p Publisher) printError(what string, err error) {
	if err != nil {
		fmt.Fprintf(p.Notices, "%s: %s\n", what, display.Line(err.Error()))
	}
}
