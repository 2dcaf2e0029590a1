package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"certbook/cmd/internal/fleet"

	"go.temporal.io/api/enums/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"
)

// The site of a broken canary may be absent when the next rollout starts, and by then Temporal may have
// deleted the one that has halted. But Temporal never deletes an open workflow. So a rollout that ends
// with unproven changes leaves them in the input of a workflow that no worker runs.

// reminderID is the ID of that workflow, and its task queue, which nobody polls. No site has a colon in its name.
func reminderID(name string) string { return fleetID(name) + ":unproven" }

// reminder is the argument of the activity that keeps that workflow, and the workflow's input.
type reminder struct {
	Rollout *fleet.Rollout `json:"rollout"` // only with the members that have an unproven change
}

// remind leaves the unproven changes for the next rollout, or removes those of the last one.
func (d *driver) remind(ctx workflow.Context) {
	unproven := map[string]bool{}
	for _, s := range d.Unproven() {
		unproven[s.Cluster] = true
	}
	if d.Version == 0 || len(unproven) == 0 && !d.Reminded {
		return
	}
	left := &fleet.Rollout{ID: d.ID, Fleet: d.Fleet, Policy: d.Policy}
	left.Members = slices.DeleteFunc(slices.Clone(d.Members), func(m fleet.Member) bool { return !unproven[m.Name] })
	ctx = workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		StartToCloseTimeout: time.Minute,
		RetryPolicy:         &temporal.RetryPolicy{MaximumAttempts: maxDeliveries},
	})
	if err := workflow.ExecuteActivity(ctx, remindActivity, reminder{left}).Get(ctx, nil); err != nil {
		workflow.GetLogger(ctx).Warn("only the sites know the unproven changes", "error", err)
	}
}

// remind is the activity. Any worker of the fleet runs it.
func (s *site) remind(ctx context.Context, r reminder) error {
	id := reminderID(r.Rollout.Fleet)
	if len(r.Rollout.Members) > 0 {
		options := client.StartWorkflowOptions{ID: id, TaskQueue: id, WorkflowIDConflictPolicy: enums.WORKFLOW_ID_CONFLICT_POLICY_TERMINATE_EXISTING}
		_, err := s.client.ExecuteWorkflow(ctx, options, reminderWorkflow, r)
		return err
	}
	err := s.client.TerminateWorkflow(ctx, id, "", "no change is unproven")
	if _, none := errors.AsType[*serviceerror.NotFound](err); none {
		return nil
	}
	return err
}

// reminded returns what the last rollout of a fleet has left in that workflow, or nil.
func reminded(ctx context.Context, c client.Client, name string) (*fleet.Rollout, error) {
	described, err := c.DescribeWorkflow(ctx, reminderID(name), "")
	if _, none := errors.AsType[*serviceerror.NotFound](err); none {
		return nil, nil
	}
	if err != nil || described.Status != enums.WORKFLOW_EXECUTION_STATUS_RUNNING {
		return nil, err
	}
	events := c.GetWorkflowHistory(ctx, reminderID(name), described.WorkflowExecution.RunID, false, enums.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)
	if !events.HasNext() {
		return nil, nil
	}
	started, err := events.Next()
	if err != nil {
		return nil, err
	}
	var r reminder
	err = payloads().FromPayloads(started.GetWorkflowExecutionStartedEventAttributes().GetInput(), &r)
	return r.Rollout, err
}
