//go:build full

package main

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"certbook/cmd/internal/fleet"

	"github.com/stretchr/testify/require"
	"go.temporal.io/api/common/v1"
	"go.temporal.io/api/workflowservice/v1"
)

// forget deletes the last rollout, as the retention of a namespace does.
func (w *world) forget() {
	_, err := w.client.WorkflowService().DeleteWorkflowExecution(w.Context(), &workflowservice.DeleteWorkflowExecutionRequest{
		Namespace: "default", WorkflowExecution: &common.WorkflowExecution{WorkflowId: fleetID(w.name)},
	})
	require.NoError(w, err)
	require.Eventually(w, func() bool {
		_, err := ended(w.Context(), w.client, w.name)
		return errors.Is(err, errNone)
	}, longEnough, 200*time.Millisecond)
}

// The canary's site knows of the broken change. While it is absent, only the reminder does.
func TestHaltOutlastsRetentionAndAnAbsentSite(t *testing.T) {
	t.Parallel()
	w := newWorld(t, sharedServer(t), clusters("a1", "b2")+"retries: 0\nwaves: [{name: canary, selector: {site: a}}, {name: rest}]\n")
	sim := &simulation{}
	var absent, dismissed atomic.Bool
	a := w.site("a", sim)
	a.do = func(ctx context.Context, f *fleet.Fleet, c fleet.Cluster, t fleet.Task) (fleet.Report, error) {
		if t.Step == fleet.Verify {
			return fleet.Report{Result: fleet.Result{Outcome: fleet.Unhealthy}}, nil
		}
		return sim.do(ctx, f, c, t)
	}
	a.reviewClusters = func(_ *document, q reviewRequest) ([]fleet.Standing, error) {
		if absent.Load() {
			return nil, errors.New("the disk is away")
		}
		if slices.Contains(q.Dismiss, "a1") {
			dismissed.Store(true)
		}
		if len(sim.begun()) == 0 || dismissed.Load() {
			return nil, nil
		}
		return []fleet.Standing{{Cluster: "a1", Earlier: &fleet.Unproven{Unhealthy: true, Budget: fleet.Budget{Wave: "canary"}}}}, nil
	}
	w.serve(a)
	w.serve(w.site("b", sim))

	require.Contains(t, w.run(5, "start", "--wait"), "--dismiss a1")
	w.run(5, "start", "--wait", "--restart")
	w.forget()
	absent.Store(true)
	w.run(5, "start", "--wait")
	require.Equal(t, []string{"a1"}, sim.begun())
	w.replay("inherited")

	absent.Store(false)
	require.Contains(t, w.run(2, "start", "--dismiss", "a7"), "no such cluster")
	w.run(0, "start", "--wait", "--dismiss", "a1")
	require.Equal(t, []string{"a1", "b2"}, sim.begun())
	left, err := reminded(t.Context(), w.client, w.name)
	require.NoError(t, err)
	require.Nil(t, left)
}

func TestCanaryThatIsRolledBackBeforeTheApprovalGoesFirstAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t, sharedServer(t), clusters("a1", "a2")+"waves: [{selector: {name: a1}}, {name: rest, approval: true}]\n")
	sim := &simulation{}
	w.serve(w.site("a", sim))
	w.run(3, "start", "--wait")
	sim.mu.Lock()
	delete(sim.changes, "a1")
	delete(sim.renewed, "a1")
	sim.mu.Unlock()
	w.run(0, "approve", "rest")
	w.ends(fleet.Complete)
	require.Equal(t, []string{"a1", "a1", "a2"}, sim.begun())
	w.replay("reviewed")

	require.Contains(t, w.run(2, "start", "--playbook", "rollback"), "certbook fleet rollback")
	require.Contains(t, w.run(2, "worker", "--site", "a", "--playbook", "rollback"), "--limit site=a")
}
