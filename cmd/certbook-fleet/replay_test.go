package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
	"go.temporal.io/api/enums/v1"
	"go.temporal.io/api/history/v1"
	"go.temporal.io/api/temporalproto"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/interceptor"
	"go.temporal.io/sdk/log"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
)

// TestReplay proves that this code can go on with the rollouts that earlier code has started. The
// histories are those of the other tests, on a real server: CERTBOOK_UPDATE=1 stores those that are
// missing. If one of a release fails, keep it, and put the change behind workflow.GetVersion. A file
// whose name begins with a release was recorded with the code of that release.
func TestReplay(t *testing.T) {
	files, err := filepath.Glob("testdata/*.json.gz")
	require.NoError(t, err)
	require.GreaterOrEqual(t, len(files), 10)
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			data, err := os.ReadFile(file)
			require.NoError(t, err)
			text, err := gzip.NewReader(bytes.NewReader(data))
			require.NoError(t, err)
			h, err := client.HistoryFromJSON(text, client.HistoryJSONOptions{})
			require.NoError(t, err)
			requireReplay(t, h)
		})
	}
}

// requireReplay also compares the tasks. The SDK only compares that there is one, and would
// give the result of one cluster to another.
func requireReplay(t *testing.T, h *history.History) {
	t.Helper()
	var stored, replayed []assignment
	for _, event := range h.Events {
		if scheduled := event.GetActivityTaskScheduledEventAttributes(); scheduled.GetActivityType().GetName() == taskActivity {
			var a assignment
			require.NoError(t, payloads().FromPayloads(scheduled.Input, &a))
			stored = append(stored, a)
		}
	}
	replayer, err := worker.NewWorkflowReplayerWithOptions(worker.WorkflowReplayerOptions{
		DataConverter: payloads(), DisableDeadlockDetection: true, Interceptors: []interceptor.WorkerInterceptor{&recorder{tasks: &replayed}},
	})
	require.NoError(t, err)
	registerWorkflows(replayer)
	replayer.RegisterWorkflowWithOptions(sendMessage, workflow.RegisterOptions{Name: messageWorkflow})
	require.NoError(t, replayer.ReplayWorkflowHistory(log.NewStructuredLogger(slog.New(slog.DiscardHandler)), h))
	require.Equal(t, stored, replayed)
}

// recorder notes the arguments of a workflow's activities.
type recorder struct {
	interceptor.WorkerInterceptorBase
	interceptor.WorkflowInboundInterceptorBase
	tasks *[]assignment
}

func (r *recorder) InterceptWorkflow(_ workflow.Context, next interceptor.WorkflowInboundInterceptor) interceptor.WorkflowInboundInterceptor {
	r.Next = next
	return r
}

func (r *recorder) Init(next interceptor.WorkflowOutboundInterceptor) error {
	return r.Next.Init(&outbound{interceptor.WorkflowOutboundInterceptorBase{Next: next}, r.tasks})
}

type outbound struct {
	interceptor.WorkflowOutboundInterceptorBase
	tasks *[]assignment
}

func (o *outbound) ExecuteActivity(ctx workflow.Context, name string, args ...any) workflow.Future {
	if name == taskActivity {
		*o.tasks = append(*o.tasks, args[0].(assignment))
	}
	return o.Next.ExecuteActivity(ctx, name, args...)
}

// histories returns those of the last rollout, the last one first.
func (w *world) histories() (all []*history.History) {
	for run := ""; len(all) == 0 || run != ""; {
		h := &history.History{}
		for events := w.client.GetWorkflowHistory(w.Context(), fleetID(w.name), run, false, enums.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT); events.HasNext(); {
			event, err := events.Next()
			require.NoError(w, err)
			h.Events = append(h.Events, event)
		}
		all, run = append(all, h), h.Events[0].GetWorkflowExecutionStartedEventAttributes().GetContinuedExecutionRunId()
	}
	return all
}

// replay replays the last rollout, and stores it for TestReplay if that is asked for.
func (w *world) replay(name string) {
	for i, h := range w.histories() {
		requireReplay(w.T, h)
		file := fmt.Sprintf("testdata/%s-%d.json.gz", name, i)
		if _, err := os.Stat(file); os.Getenv("CERTBOOK_UPDATE") == "" || !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		text, err := temporalproto.CustomJSONMarshalOptions{}.Marshal(h)
		require.NoError(w, err)
		machine, err := os.Hostname()
		require.NoError(w, err)
		var packed bytes.Buffer
		packer := gzip.NewWriter(&packed)
		_, err = packer.Write(regexp.MustCompile(`\b`+regexp.QuoteMeta(machine)+`([@:"])`).ReplaceAll(text, []byte("machine$1")))
		require.NoError(w, errors.Join(err, packer.Close(), os.MkdirAll("testdata", 0o755), os.WriteFile(file, packed.Bytes(), 0o644)))
	}
}
