package engine_test

import (
	"context"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestFindings checks the findings at the end of a run: those of a read-only action
// replace its earlier ones, and none fails a step.
func TestFindings(t *testing.T) {
	w := newWorld()
	w.keys["m1/a"], w.keys["m1/b"], w.keys["m1/c"] = "bad", "bad", "bad"
	rep := w.run(t, one(`  - {id: before, action: find, with: {key: a}}
  - {id: mend, action: put, with: {key: a}}
  - {id: home, action: try, with: {key: b}}
  - {id: other_home, action: try, with: {key: c}}
  - {id: after, action: find, with: {key: a}}
  - {id: again, action: try, with: {key: c}}
`))
	require.NoError(t, rep.Err)
	require.Equal(t, engine.OutcomeOK, rep.Outcome)
	require.Equal(t, []engine.Finding{{Code: "try", What: "b is bad", Cure: "mend b"}, {Code: "try", What: "c is bad", Cure: "mend c"}}, rep.Hosts["m1"].Findings)
	told := 0
	for _, e := range w.events {
		told += len(e.Findings)
	}
	require.Equal(t, 4, told, "each is in the log where it was found")
}

// blameAction takes whatever goes wrong for a problem on its host.
type blameAction struct{ tryAction }

func (a *blameAction) Check(ctx context.Context, p engine.Probe) (res engine.Result, _ error) {
	if _, err := a.tryAction.Check(ctx, p); err != nil {
		res.Findings = []engine.Finding{{What: a.Key + " is missing", Cure: "mend it"}}
	}
	return res, nil
}

func TestLostConnectionIsNoFinding(t *testing.T) {
	w := newWorld()
	w.cutAt("get a", false)
	c := compiler(t, one("  - {id: home, action: blame, with: {key: a}}\n"))
	c.Registry["blame"] = engine.Spec{New: func(engine.Workspace) engine.Action { return &blameAction{} }}
	plan, err := c.Compile()
	require.NoError(t, err)
	rep := w.runner().Run(t.Context(), plan, engine.Origin{})
	require.ErrorContains(t, rep.Err, "the connection is closed")
	require.Equal(t, engine.StatusFailed, rep.Steps["m1"][0].Status)
	require.Empty(t, rep.Hosts["m1"].Findings)
}

// reportOfAttempts returns the report of an operation in which each attempt has some events of one step.
func reportOfAttempts(attempts ...[]engine.Event) *engine.Report {
	replay := engine.Replay{Registry: registry()}
	origin := &engine.Origin{}
	for i, events := range attempts {
		run := string(rune('1' + i))
		replay.Add(engine.Event{Kind: engine.RunStarted, Run: run, Hosts: []string{"m1"}, Origin: origin})
		for _, e := range events {
			e.Run, e.Host, e.Play, e.Step, e.Action = run, "m1", "p", "s", "put"
			replay.Add(e)
		}
		origin = &engine.Origin{Resumes: run}
	}
	return replay.Report()
}

func TestFindingsOfEarlierAttempts(t *testing.T) {
	found := []engine.Finding{{What: "a is bad"}}
	ok, intent := engine.Event{Kind: engine.StepOK}, engine.Event{Kind: engine.StepIntent}
	okWithFinding := engine.Event{Kind: engine.StepOK, Findings: found}
	changed := engine.Event{Kind: engine.StepChanged, Findings: found}
	for name, c := range map[string]struct {
		first, second []engine.Event
		stays         bool
	}{
		"the step no longer finds it":   {[]engine.Event{okWithFinding}, []engine.Event{ok}, false},
		"the step is not repeated":      {[]engine.Event{okWithFinding}, []engine.Event{{Kind: engine.StepSkipped, Stands: true}}, true},
		"the step fails":                {[]engine.Event{okWithFinding}, []engine.Event{{Kind: engine.StepFailed}}, true},
		"its change is in place":        {[]engine.Event{intent, changed}, []engine.Event{ok}, true},
		"its change was rolled back":    {[]engine.Event{intent, changed, {Kind: engine.StepReverted}}, []engine.Event{ok}, false},
		"a tolerated failure is mended": {[]engine.Event{{Kind: engine.StepFailed, Tolerated: true, Findings: found}}, []engine.Event{ok}, false},
	} {
		require.Equal(t, c.stays, len(reportOfAttempts(c.first, c.second).Hosts["m1"].Findings) > 0, name)
	}
}

// TestGuessOutlastsAnInterruption kills a run after it has written a file, so that the resumed run has nothing to guess.
func TestGuessOutlastsAnInterruption(t *testing.T) {
	guess := []string{"the names were guessed"}
	rep := reportOfAttempts([]engine.Event{{Kind: engine.StepIntent, Warnings: guess}}, []engine.Event{{Kind: engine.StepOK}})
	require.Equal(t, guess, rep.Steps["m1"][0].Warnings)
}
