package main

import (
	"context"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/standalone"
	"certbook/engine/history"
	"certbook/engine/notify"
	"certbook/engine/report"

	"go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
)

// The channels of --notify have secrets, so they stay with a worker. A rollout that has news starts a workflow of
// its own in a task queue that only workers with --notify take, and does not wait for it. So one message is sent
// however many workers have channels, and a rollout is not held up if none has.

// messageLife is how long news waits for a worker with --notify.
const messageLife = 24 * time.Hour

// messageQueue is the task queue of the workers that send the messages of a fleet.
func messageQueue(name string) string { return "certbook-messages/" + name }

// announcements is the part of a rollout's state that says what it has told already.
type announcements struct {
	Announces      bool   `json:"announces,omitempty"`       // It is false for a rollout of 0.3.0, whose history has no messages.
	NewChanges     int    `json:"new_changes,omitempty"`     // clusters that were changed since the last message
	AnnouncedPlans string `json:"announced_plans,omitempty"` // see [fleet.Rollout.PlansID]
	Alarmed        bool   `json:"alarmed,omitempty"`         // it has told that a cluster will expire during a soak
	Scheduled      bool   `json:"scheduled,omitempty"`       // A schedule has started it or come since, so it tells what a timer would.
	LooksAgain     bool   `json:"looks_again,omitempty"`     // A schedule has come while it was waiting, and it has not answered that.
}

// news is the argument of the workflow that sends a message. It has either a rollout or a site.
type news struct {
	Rollout *state      `json:"state,omitempty"`
	Phase   fleet.Phase `json:"phase,omitempty"`

	NotStartedAt string `json:"not_started_at,omitempty"` // the site whose worker could not start a scheduled rollout
}

// announce has a message sent if the rollout has ended, if plans wait for an approval that nobody was told about, if
// a schedule finds a cluster in its last days during that wait, or if a cluster will not survive a soak.
func (d *driver) announce(ctx workflow.Context, next fleet.Decision) {
	if !d.Announces {
		return
	}
	switch {
	case next.Phase == fleet.Approval:
		plans := d.PlansID(d.Waves[d.AwaitsApproval()].Name)
		isAlarm := d.LooksAgain && d.HasLastDays()
		d.LooksAgain = false
		if plans == d.AnnouncedPlans && !isAlarm {
			return
		}
		d.AnnouncedPlans = plans
	case !d.Alarmed && d.StarvesInSoak(next):
		d.Alarmed = true
	case !next.Ended():
		return
	}
	ctx = workflow.WithChildOptions(ctx, workflow.ChildWorkflowOptions{
		TaskQueue:                messageQueue(d.Fleet),
		WorkflowExecutionTimeout: messageLife,
		ParentClosePolicy:        enums.PARENT_CLOSE_POLICY_ABANDON,
	})
	child := workflow.ExecuteChildWorkflow(ctx, messageWorkflow, news{Rollout: &d.state, Phase: next.Phase})
	d.NewChanges = 0
	if err := child.GetChildWorkflowExecution().Get(ctx, nil); err != nil { // It must have begun before the rollout ends.
		workflow.GetLogger(ctx).Error("no message is sent about the rollout", "reason", err)
	}
}

// sendMessage is the workflow that sends one message.
func sendMessage(ctx workflow.Context, n news) error {
	ctx = workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		StartToCloseTimeout: 5 * time.Minute,
		RetryPolicy:         &temporal.RetryPolicy{MaximumAttempts: maxDeliveries},
	})
	return workflow.ExecuteActivity(ctx, tellActivity, n).Get(ctx, nil)
}

// messenger returns the worker that sends the messages of a fleet to the channels of this site.
func (s *site) messenger(options worker.Options) worker.Worker {
	options.MaxConcurrentActivityExecutionSize = 1 // Messages share the files that say what was sent.
	w := worker.New(s.client, messageQueue(s.fleet), options)
	w.RegisterWorkflowWithOptions(sendMessage, workflow.RegisterOptions{Name: messageWorkflow})
	controller := &standalone.Controller{Runner: fleet.Runner{Fleet: &fleet.Fleet{Name: s.fleet}, RunDir: s.runDir}}
	tell := func(ctx context.Context, n news) error {
		s.tell(ctx, controller, n)
		return nil
	}
	w.RegisterActivityWithOptions(tell, activity.RegisterOptions{Name: tellActivity})
	return w
}

// tell sends a message as a rollout without Temporal does: a lasting problem once a week, and later again if a channel
// does not take it. An error may name the address of a channel, so it stays in the output of the worker.
func (s *site) tell(ctx context.Context, controller *standalone.Controller, n news) {
	name := controller.Fleet.Name
	if n.Rollout == nil {
		for _, result := range s.channels.Send(ctx, notStartedMessage(name, n.NotStartedAt)) {
			if result.Err != nil {
				s.log.Error("cannot notify", "channel", result.Channel, "reason", result.Err)
			}
		}
		return
	}
	doc := session{name: name, again: s.again}.document(*n.Rollout, n.Phase)
	if n.Rollout.Scheduled {
		doc.FailInLastDays()
	}
	if err := controller.Tell(ctx, s.channels, doc, n.Rollout.NewChanges); err != nil {
		s.log.Error("a message has not arrived, and is sent again with the next one", "reason", err)
	}
}

// notStartedMessage says that the schedule of a fleet has come, but no rollout has begun.
func notStartedMessage(name, site string) notify.Message {
	now := time.Now().UTC()
	title := name + ": the scheduled rollout has not started"
	return notify.Message{
		APIVersion: report.APIVersion, ID: history.NewID(now), Time: now, Name: name,
		About: []string{notify.Failed}, Severity: "critical",
		Title: title, Text: title + "\nThe output of the worker of site " + site + " has the reason.",
	}
}

// announceNotStarted has a message sent about a scheduled rollout that this worker could not start.
func (s *site) announceNotStarted(ctx context.Context) {
	options := client.StartWorkflowOptions{TaskQueue: messageQueue(s.fleet), WorkflowExecutionTimeout: messageLife}
	if _, err := s.client.ExecuteWorkflow(ctx, options, messageWorkflow, news{NotStartedAt: s.name}); err != nil {
		s.log.Error("no message is sent about that", "reason", err)
	}
}
