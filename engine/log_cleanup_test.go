package engine_test

import (
	"context"
	"strings"
	"testing"

	"certbook/engine"
	"certbook/engine/report"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func pastOfEvents(events []engine.Event) *engine.Past {
	var past engine.Past
	for _, e := range events {
		past.Add(e)
	}
	return &past
}

func TestFailedCleanupIsMissedUntilItIsResumed(t *testing.T) {
	w, open := newWorld(), site{windowAt: schema.BeforeRun}
	w.fail["m1 say undrain"] = -1
	rep, _ := open.run(t.Context(), t, w, nil)
	require.Error(t, rep.Err)
	require.Equal(t, map[string][]string{"m1": {"one.undrain"}}, pastOfEvents(w.events).MissedCleanup())
	require.Equal(t, engine.OutcomeNotReached, rep.Hosts["m2"].Outcome, "it has only run the step at after_run")

	clear(w.fail)
	rep, _ = open.run(t.Context(), t, w, pastOfEvents(w.events))
	require.NoError(t, rep.Err)
	require.Empty(t, pastOfEvents(w.events).MissedCleanup())
}

// TestCleanupIsMissedWhileAHostIsDrained cuts the log of a run off after each of its events.
func TestCleanupIsMissedWhileAHostIsDrained(t *testing.T) {
	w := newWorld()
	site{windowAt: schema.BeforeRun}.run(t.Context(), t, w, nil)
	var past engine.Past
	drained := map[string][]string{}
	for _, e := range w.events {
		past.Add(e)
		play, step, _ := strings.Cut(e.Step, ".")
		if step == "drain" && e.Kind == engine.StepIntent {
			drained[e.Host] = []string{play + ".undrain"}
		}
		if step == "undrain" && e.Kind == engine.StepChanged {
			delete(drained, e.Host)
		}
		require.Equal(t, drained, past.MissedCleanup(), "after %s of %s", e.Kind, e.Step)
	}
}

func TestRollbackWithoutDocumentsIgnoresHarmlessStepsAtPlaces(t *testing.T) {
	w := newWorld()
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	w.hook["m1 say drain-one"] = func(context.Context) error { kill(); return ctx.Err() }
	site{windowAt: schema.BeforeRun}.run(ctx, t, w, nil)
	past := pastOfEvents(w.events)
	require.Contains(t, past.MissedCleanup(), "m1")

	plan, err := compiler(t, "plays: [{name: rollback, hosts: m1, steps: [{id: undo, action: look}]}]").Compile()
	require.NoError(t, err)
	plan = plan.Undoing(engine.Undo{Past: *past, Files: "undo", Covers: func(engine.Applied) bool { return false }})
	require.NoError(t, newWorld().runner().Run(t.Context(), plan, engine.Origin{Undoes: "first"}).Err)
}

func TestCleanupKnowsItsHostAfterAFailure(t *testing.T) {
	const text = "version: 1\ninsert: [{at: always_after_host, steps: [{id: tell, action: command, " +
		`with: {key: 'hosts-${join(change.hosts, "+")}', harmless: true}}]}]`
	overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: []byte(text)})
	require.NoError(t, err)
	c := compiler(t, twoStages)
	c.Overlays = []*schema.Overlay{overlay}
	plan, err := c.Compile()
	require.NoError(t, err)
	w := newWorld()
	w.fail["m1 set a"] = -1
	require.Error(t, w.runner().Run(t.Context(), plan, engine.Origin{}).Err)
	require.Contains(t, w.did(), "m1 say hosts-m1")
}

func TestSummarySaysPostponedIfNoCertificateIsDue(t *testing.T) {
	rep, _ := site{closed: true, windowAt: schema.BeforeRun}.run(t.Context(), t, newWorld(), nil)
	for _, h := range rep.Hosts {
		h.Due = rep.Run.Started.AddDate(1, 0, 0)
	}
	var out strings.Builder
	report.Result(&out, rep, report.Style{})
	require.Contains(t, out.String(), ": postponed on m1, m2, m3\n")
}

func TestPlaceUsedAsAStepSuggestsAt(t *testing.T) {
	const text = "version: 1\ninsert: [{after: after_host, steps: [{id: x, action: look}]}]"
	overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: []byte(text)})
	require.NoError(t, err)
	c := compiler(t, twoStages)
	c.Overlays = []*schema.Overlay{overlay}
	_, err = c.Compile()
	require.ErrorContains(t, err, `that is a hook point, so insert steps there with "at: after_host"`)
}
