//go:build full

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/engine/notify"

	"github.com/stretchr/testify/require"
	"go.temporal.io/api/enums/v1"
	"go.temporal.io/api/workflowservice/v1"
)

// inbox gives a site a webhook on loopback, and returns the messages that arrive there.
func (w *world) inbox(sites ...*site) <-chan notify.Message {
	messages := make(chan notify.Message, 10)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m notify.Message
		if body, err := io.ReadAll(r.Body); err == nil && json.Unmarshal(body, &m) == nil {
			messages <- m
		}
	}))
	w.Cleanup(hook.Close)
	config, err := notify.Parse("notify.yaml", fmt.Appendf(nil, "version: 1\nchannels: [{webhook: %q}]\n", hook.URL+"/"+secret))
	require.NoError(w, err)
	for _, s := range sites {
		s.channels = config
		s.again = w.file + " " + strings.Join(w.flags, " ")
	}
	return messages
}

// everything returns the histories of all workflows of a type for this fleet, once there are n and all have completed.
func (w *world) everything(workflowType, queue string, n int) string {
	request := &workflowservice.ListWorkflowExecutionsRequest{
		Query: fmt.Sprintf("WorkflowType=%q AND TaskQueue=%q AND ExecutionStatus='Completed'", workflowType, queue),
	}
	var list *workflowservice.ListWorkflowExecutionsResponse
	require.Eventually(w, func() bool {
		list, _ = w.client.ListWorkflow(w.Context(), request)
		return len(list.GetExecutions()) == n
	}, longEnough, 200*time.Millisecond)
	var text strings.Builder
	for _, e := range list.GetExecutions() {
		events := w.client.GetWorkflowHistory(w.Context(), e.GetExecution().GetWorkflowId(), "", false, enums.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)
		for events.HasNext() {
			event, err := events.Next()
			require.NoError(w, err)
			fmt.Fprintln(&text, event)
		}
	}
	return text.String()
}

func TestApproverGetsThePlansInAMessage(t *testing.T) {
	t.Parallel()
	const outline = "renew 33 certificates on 3 hosts (step renew)"
	sim := &simulation{}
	w := newWorld(t, sharedServer(t), clusters("a1", "b2", "b3")+"waves: [{selector: {name: a1}}, {name: prod, approval: true}]\n")
	a, b := w.site("a", sim), w.site("b", sim)
	b.do = func(ctx context.Context, f *fleet.Fleet, c fleet.Cluster, task fleet.Task) (fleet.Report, error) {
		report, err := sim.do(ctx, f, c, task)
		if report.Outcome == fleet.Due {
			report.Outline = outline
		}
		return report, err
	}
	messages := w.inbox(a, b)
	w.serve(a)
	w.serve(b)
	w.run(0, "start")

	waiting := receive(t, messages)
	require.Equal(t, []string{notify.Renewed, notify.Due}, waiting.About)
	require.Contains(t, waiting.Text, "b2, b3: the plan: "+outline)
	require.Contains(t, w.run(3, "status"), "b2, b3: the plan: "+outline)
	require.Contains(t, w.run(1, "approve", "prod", "--plans", "0123456789ab"), "nothing was approved")
	require.Equal(t, []string{"a1"}, sim.begun())

	advice := regexp.MustCompile(`certbook-fleet (approve .*)`).FindStringSubmatch(waiting.Text)
	require.NotNil(t, advice, waiting.Text)
	var out strings.Builder
	require.Zero(t, run(t.Context(), strings.Fields(advice[1]), &out, &out), "%s", &out)
	require.Contains(t, out.String(), outline)

	ended := receive(t, messages)
	require.Equal(t, w.name+": 3 clusters: 3 changed", ended.Title)
	require.Equal(t, []string{notify.Renewed}, ended.About)
	require.Empty(t, w.ends(fleet.Complete).Outlines)
	require.NotContains(t, fmt.Sprint(w.histories()), secret)
	w.replay("announced")

	w.run(0, "start", "--wait")
	require.NotContains(t, w.everything(messageWorkflow, messageQueue(w.name), 3), secret)
	require.Empty(t, messages, "two workers send no message twice, and a rollout without news sends none")

	b.announceNotStarted(t.Context())
	require.Contains(t, receive(t, messages).Text, "has not started\nThe output of the worker of site b")
}

func TestMessageWaitsForItsWorker(t *testing.T) {
	t.Parallel()
	sim := &simulation{during: func(context.Context, string) fleet.Outcome { return fleet.Failed }}
	w := newWorld(t, sharedServer(t), clusters("a1"))
	w.serve(w.site("a", sim))
	w.run(1, "start", "--wait")

	late := w.site("b", sim)
	messages := w.inbox(late)
	w.serve(late)
	halted := receive(t, messages)
	require.Equal(t, "critical", halted.Severity)
	require.Contains(t, halted.Text, "has halted")
}

func TestCheckAcrossSites(t *testing.T) {
	t.Parallel()
	names := []string{"b1", "b2", "c1"}
	for i := range clustersPerCheck + 1 {
		names = append(names, fmt.Sprint("a", i))
	}
	w := newWorld(t, sharedServer(t), clusters(names...))
	require.Contains(t, w.run(1, "check", "--absent-after", "1s"), "104 offline", "no site has a worker")

	for _, name := range []string{"a", "b"} {
		s := w.site(name, &simulation{})
		s.do = func(_ context.Context, _ *fleet.Fleet, c fleet.Cluster, task fleet.Task) (fleet.Report, error) {
			report := fleet.Report{Result: fleet.Result{Outcome: fleet.Fine, Expires: time.Date(2040, 1, 1, 0, 0, 0, 0, time.UTC)}, Reason: secret}
			switch {
			case task.Step != fleet.Check, c.Name == "b1":
				report.Outcome = fleet.Failed
			case c.Name == "b2":
				report.Outcome = fleet.Attention
				report.Fix = []string{"extend-ca", "--set", "cas=[ca]"}
			}
			return report, nil
		}
		w.serve(s)
	}
	file := filepath.Join(t.TempDir(), "fleet.prom")
	text := w.run(1, "check", "--absent-after", "10s", "--metrics", file, "--all")
	require.Contains(t, text, "104 clusters: 1 failed, 1 offline, 1 attention, 101 fine")
	require.Contains(t, text, "c1: no worker of site c has answered")
	require.Contains(t, text, "at site b, with the --run-dir of its worker: certbook fleet run "+w.file+" extend-ca --set 'cas=[ca]' --limit b2")
	metrics, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(metrics), `certbook_fleet_cluster_expiry_timestamp_seconds{fleet="`+w.name+`",cluster_name="a100",wave="all"} 2208988800`)

	history := w.everything(checkWorkflow, fleetID(w.name), 1)
	require.Contains(t, history, "a100")
	require.NotContains(t, history, secret)
	require.NotContains(t, history, "inventory")
}

func TestVariablesReachOnlyWorkersThatAllowThem(t *testing.T) {
	t.Parallel()
	w, sim := newWorld(t, sharedServer(t), clusters("a1", "b2")+"retries: 0\n"), &simulation{}
	a := w.site("a", sim)
	a.variables = []string{"stage"}
	given := make(chan []string, 10)
	a.do = func(ctx context.Context, f *fleet.Fleet, c fleet.Cluster, task fleet.Task) (fleet.Report, error) {
		if task.Step == fleet.Run {
			given <- c.Set
		}
		return sim.do(ctx, f, c, task)
	}
	w.serve(a)
	w.serve(w.site("b", sim))
	require.Contains(t, w.run(2, "start", "--set", "token="+secret), "looks like a secret")
	text := w.run(1, "start", "--set", "stage=drop", "--wait")
	require.Contains(t, text, "name it in --allow-set of its worker")
	require.Contains(t, text, " --set stage=drop\n", "the advice repeats the variable")
	require.Equal(t, []string{"stage=drop"}, receive(t, given))
	require.Equal(t, []string{"a1"}, sim.begun())
}

// TestScheduleIsThatOfACrontab has the server say when it will start.
func TestScheduleIsThatOfACrontab(t *testing.T) {
	t.Parallel()
	w := newWorld(t, sharedServer(t), clusters("a1"))
	w.run(0, "schedule", "--cron", "CRON_TZ=Asia/Seoul 0 12 1 * MON")
	described, err := w.client.ScheduleClient().GetHandle(t.Context(), fleetID(w.name)).Describe(t.Context())
	require.NoError(t, err)
	starts := described.Info.NextActionTimes
	require.GreaterOrEqual(t, len(starts), 8)
	require.WithinDuration(t, time.Now(), starts[0], 8*24*time.Hour)
	var want []time.Time
	for day := starts[0].UTC(); len(want) < len(starts); day = day.AddDate(0, 0, 1) { // Noon in Seoul is on the same day in UTC.
		if day.Day() == 1 || day.Weekday() == time.Monday {
			want = append(want, day)
		}
	}
	require.Equal(t, want, starts)
	w.run(0, "schedule", "--remove")
}

func TestScheduleRaisesTheAlarmWhileAnApprovalIsMissing(t *testing.T) {
	t.Parallel()
	sim := &simulation{}
	w := newWorld(t, sharedServer(t), clusters("a1", "a2")+"waves: [{name: canary, selector: {name: a1}}, {name: prod, approval: true}]\n")
	var isInLastDays atomic.Bool
	a := w.site("a", sim)
	a.do = func(ctx context.Context, f *fleet.Fleet, c fleet.Cluster, task fleet.Task) (fleet.Report, error) {
		report, err := sim.do(ctx, f, c, task)
		report.LastDays = report.Outcome == fleet.Due && isInLastDays.Load()
		return report, err
	}
	messages := w.inbox(a)
	w.serve(a)
	w.run(0, "start")
	require.NotContains(t, receive(t, messages).About, notify.Failed)

	isInLastDays.Store(true)
	w.run(0, "schedule", "--cron", "@every 2s")
	for range 2 {
		alarm := receive(t, messages)
		require.Contains(t, alarm.About, notify.Failed)
		require.Contains(t, alarm.Text, "a2: certificates in use have less than")
	}
	w.run(0, "schedule", "--remove")
	require.Equal(t, []string{"a1"}, sim.begun())
	w.until("it waits again", func(s shown) bool { return s.Phase == fleet.Approval })
	w.run(0, "cancel")
}
