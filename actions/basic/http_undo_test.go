package basic

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// lockStep returns a step that takes a lock, and how often that was released. Its server gives some answers in turn.
func lockStep(t *testing.T, keys, with string, answers ...int) (step string, releases *atomic.Int32) {
	t.Helper()
	releases = new(atomic.Int32)
	var taken atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			releases.Add(1)
			return
		}
		w.WriteHeader(answers[taken.Add(1)-1])
	}))
	t.Cleanup(server.Close)
	url := "url: '" + server.URL + "'"
	return "{id: lock, action: http-request, " + keys + "with: {" + with + url + ", undo: {method: DELETE, " + url + "}}}", releases
}

func pastOf(events []engine.Event) (past engine.Past) {
	for _, e := range events {
		past.Add(e)
	}
	return past
}

const failingStep = "{id: fails, action: run-command, with: {argv: ['false'], read_only: true}}"

func TestUndoIsLeftOutIfEveryAttemptWasRefused(t *testing.T) {
	const (
		twice   = "retry: {attempts: 2}, "
		until   = "retry: {attempts: 2, until: steps.lock.code == 201}, "
		accepts = "status: [200, 201, 409], "
	)
	for _, c := range []struct {
		keys, with string
		answers    []int
		undos      int
	}{
		{"", "", []int{409}, 0},
		{"on_error: warn, ", "", []int{403}, 0},
		{"", accepts, []int{409}, 0},
		{twice, "", []int{429, 409}, 0},
		{until, accepts, []int{409, 409}, 0},
		{"", "", []int{303}, 1},
		{twice, "", []int{504, 409}, 1},
		{twice, "", []int{409, 201}, 1},
		{until, accepts, []int{409, 201}, 1},
		{until, accepts, []int{200, 409}, 1},
	} {
		step, releases := lockStep(t, c.keys, c.with, c.answers...)
		require.Error(t, new(fakeRunner).run(t, requestCompiler(t, "hosts: m1", step, failingStep), engine.Past{}).Err)
		assert.EqualValues(t, c.undos, releases.Load(), "the run's own rollback: %v", c)

		var f fakeRunner
		step, _ = lockStep(t, c.keys, c.with, c.answers...)
		f.run(t, requestCompiler(t, "hosts: m1, on_failure: stop", step, failingStep), engine.Past{})
		past := pastOf(f.events)
		assert.Len(t, past.Applied(), c.undos, "a later rollback: %v", c)
	}
}

func TestTheAttemptsOfAResumedRunCountForTheUndo(t *testing.T) {
	for _, c := range []struct {
		answers []int
		undos   int
	}{{[]int{403, 403}, 0}, {[]int{403, 409}, 0}, {[]int{504, 403}, 1}, {[]int{504, 409}, 1}, {[]int{403, 201}, 1}} {
		step, _ := lockStep(t, "", "status: [201, 409], ", c.answers...)
		compiler := requestCompiler(t, "hosts: m1, on_failure: stop", step)
		var f fakeRunner
		require.Error(t, f.run(t, compiler, engine.Past{}).Err)
		compiler.Run = engine.RunInfo{ID: "2", Operation: "1"}
		f.run(t, compiler, pastOf(f.events))
		past := pastOf(f.events)
		assert.Len(t, past.Applied(), c.undos, c.answers)
	}
}

func TestARunThatIsKilledBetweenRefusedAttemptsLeavesNothingToUndo(t *testing.T) {
	for answer, undos := range map[int]int{409: 0, 504: 1} {
		step, _ := lockStep(t, "retry: {attempts: 2}, ", "", answer, 201)
		var f fakeRunner
		require.NoError(t, f.run(t, requestCompiler(t, "hosts: m1", step), engine.Past{}).Err)
		retry := slices.IndexFunc(f.events, func(e engine.Event) bool { return e.Kind == engine.StepRetry })
		past := pastOf(f.events[:retry+1])
		assert.Len(t, past.Applied(), undos, answer)
	}
}
