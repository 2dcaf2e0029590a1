package engine_test

import (
	"context"
	"iter"
	"slices"
	"strings"
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

const (
	closedOnM2   = "{id: gate, action: later, when: host.name == 'm2'}"
	changeOfA    = "{id: a, action: set, with: {key: a}}"
	drainStep    = "{id: drain, action: command, with: {key: drain, harmless: true}}"
	undrainStep  = "{id: undrain, action: command, with: {key: undrain, harmless: true}}"
	freezeOfSite = "version: 1\ninsert: [{at: before_run, steps: [{id: freeze, action: later}]}]"
)

// playsOnM2 returns plays for the host m2, each with the given keys.
func playsOnM2(keys ...string) string {
	text := "plays:\n"
	for i, key := range keys {
		text += "- {name: p" + strings.Repeat("p", i) + ", hosts: m2, " + key + "}\n"
	}
	return text
}

func compilerWithOverlay(t *testing.T, plays, text string) engine.Compiler {
	t.Helper()
	overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: []byte(text)})
	require.NoError(t, err)
	c := compiler(t, plays)
	c.Overlays = []*schema.Overlay{overlay}
	return c
}

func (w *world) runCompiled(t *testing.T, c engine.Compiler) *engine.Report {
	t.Helper()
	plan, err := c.Compile()
	require.NoError(t, err)
	return w.runner().Run(t.Context(), plan, engine.Origin{})
}

func TestGateBetweenACommandAndALaterPlay(t *testing.T) {
	t.Parallel()
	const (
		guarded = "steps: [" + closedOnM2 + ", " + changeOfA + "]"
		drains  = "steps: [" + drainStep + "]"
		cleans  = "steps: [" + undrainStep + "]"
		lookup  = drainStep + ", {id: gate, action: later, when: steps.drain.changed}"
	)
	for name, c := range map[string]struct {
		plays     string
		isRefused bool
		did       string // A refused playbook does this in a repair.
	}{
		"the command has an earlier play":  {playsOnM2(drains, guarded, cleans), true, "m2 say drain, m2 say undrain"},
		"it is in the gate's play":         {playsOnM2("steps: ["+drainStep+", "+closedOnM2+", "+changeOfA+"]", cleans), true, "m2 say drain, m2 say undrain"},
		"it comes after the gate":          {playsOnM2("steps: ["+closedOnM2+", "+drainStep+"]", cleans), false, ""},
		"the gate has a play of its own":   {playsOnM2(drains, "steps: ["+closedOnM2+"]", "steps: ["+changeOfA+"]"), false, "m2 say drain"},
		"the cleanup is in finally":        {playsOnM2(drains, guarded, "steps: [{id: look, action: look}], finally: ["+undrainStep+"]"), false, "m2 say drain, m2 say undrain"},
		"only the gate reads the command":  {playsOnM2("steps: ["+lookup+", "+changeOfA+"]", "steps: [{id: b, action: put, with: {key: b}}]"), false, "m2 say drain"},
		"that may be a drain all the same": {playsOnM2("steps: ["+lookup+", "+changeOfA+"]", cleans), true, "m2 say drain, m2 say undrain"},
		"so finally follows it":            {playsOnM2("steps: ["+lookup+", "+changeOfA+"]", "steps: [{id: look, action: look}], finally: ["+undrainStep+"]"), false, "m2 say drain, m2 say undrain"},
		"finally follows a change":         {playsOnM2("steps: [{id: b, action: set, with: {key: b}}]", guarded, "steps: [{id: look, action: look}], finally: ["+undrainStep+"]"), false, "m2 set b, m2 say undrain"},
		"it is for another host":           {strings.Replace(playsOnM2(drains, guarded, cleans), "hosts: m2", "hosts: m1", 1), false, "m1 say drain"},
	} {
		documents := compiler(t, c.plays)
		_, err := documents.Compile()
		require.Equal(t, c.isRefused, err != nil, "%s: %v", name, err)
		if c.isRefused {
			require.ErrorContains(t, err, "which may be the cleanup of the step drain", name)
			documents.IsRepair = true
		}
		w := newWorld()
		w.runCompiled(t, documents)
		require.Equal(t, c.did, w.did(), name)
	}
}

func TestImpliedHookPointComesAfterTheChecks(t *testing.T) {
	t.Parallel()
	plays := playsOnM2("steps: [{id: look, action: look}]", "steps: ["+drainStep+"]", "steps: ["+changeOfA+"], finally: ["+undrainStep+"]")
	w := newWorld()
	rep := w.runCompiled(t, compilerWithOverlay(t, plays, freezeOfSite))
	require.Equal(t, []string{"m2"}, rep.Postponed())
	require.Empty(t, w.did())
	require.Equal(t, engine.StatusOK, rep.Steps["m2"][0].Status)
	require.Equal(t, "look", rep.Steps["m2"][0].ID)

	w.keys["m2/a"] = "done"
	require.Empty(t, w.runCompiled(t, compilerWithOverlay(t, plays, freezeOfSite)).Postponed(), "nothing is to change")

	exempt := compilerWithOverlay(t, plays, freezeOfSite)
	exempt.HasNoGates = true
	require.Empty(t, newWorld().runCompiled(t, exempt).Postponed())
}

func TestImpliedHookPointLeavesUnreachableHostsToThePlaybook(t *testing.T) {
	t.Parallel()
	open := strings.Replace(freezeOfSite, "action: later", "action: later, when: host.name == 'none'", 1)
	for policy, want := range map[string]string{"continue": "m2 set a, m3 set a", "stop": ""} {
		w := newWorld()
		w.fail["m1 dial"] = -1
		w.runCompiled(t, compilerWithOverlay(t, "plays: [{name: p, hosts: all, serial: 1, on_failure: "+policy+", steps: ["+changeOfA+"]}]", open))
		require.Equal(t, want, w.did(), policy)
	}
}

func TestImpliedHookPointOnlyTakesLookups(t *testing.T) {
	t.Parallel()
	const overlay = `version: 1
insert:
- {at: before_run, steps: [{id: ask, action: command, with: {key: ask, KIND: true}}, {id: gate, action: later, when: steps.ask.failed}]}
`
	const cleanup = "- {at: after_run, steps: [{id: end, action: set, when: steps.ask.changed, with: {key: end}}]}"
	for name, c := range map[string]struct{ kind, more, want string }{
		"a query":                        {"asks", cleanup, ""},
		"a harmless command":             {"harmless", "", ""},
		"a change":                       {"undo", "", "a gate needs the step ask, which may change something"},
		"one that a left-out hook reads": {"harmless", cleanup, "no hook point for the step end, which may be its cleanup"},
		"that hook reads its gate":       {"harmless", strings.Replace(cleanup, "ask.changed", "gate.skipped", 1), "no hook point for the step end"},
	} {
		documents := compilerWithOverlay(t, playsOnM2("steps: ["+changeOfA+"]"), strings.Replace(overlay, "KIND", c.kind, 1)+c.more)
		set := documents.Registry["set"]
		set.Verb = "set"
		documents.Registry["set"] = set
		if _, err := documents.Compile(); c.want == "" {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, c.want, name)
		}
	}
}

// killedAtEachEvent yields the hosts and the log of a run that is killed at its first event, then at its second, and so on.
func killedAtEachEvent(t *testing.T, plan *engine.Plan) iter.Seq2[*world, engine.Past] {
	t.Helper()
	whole := newWorld()
	whole.runner().Run(t.Context(), plan, engine.Origin{})
	return func(yield func(*world, engine.Past) bool) {
		for last := range whole.events {
			w := newWorld()
			ctx, kill := context.WithCancel(t.Context())
			var past engine.Past
			w.emit = func(e engine.Event) error {
				if len(w.events) > last+1 {
					kill()
					return context.Canceled
				}
				past.Add(e)
				return nil
			}
			w.runner().Run(ctx, plan, engine.Origin{})
			kill()
			w.emit, w.events = nil, w.events[:min(last+1, len(w.events))]
			clear(w.locks)
			if !yield(w, past) {
				return
			}
		}
	}
}

// TestResumeInAFreezeFinishesOnlyTheHostsThatWereBegun has a playbook whose last play is the cleanup of its first.
func TestResumeInAFreezeFinishesOnlyTheHostsThatWereBegun(t *testing.T) {
	t.Parallel()
	plays := strings.ReplaceAll(playsOnM2("steps: ["+drainStep+"]", "steps: ["+changeOfA+"], finally: [{id: end, action: command, with: {key: end, harmless: true}}]",
		"steps: ["+undrainStep+"]"), "hosts: m2", "hosts: [m1, m2], serial: 1")
	const failingLookup = "version: 1\ninsert: [{at: before_run, steps: [{id: ask, action: command, with: {key: ask, harmless: true}}, " +
		"{id: freeze, action: later, when: steps.ask.changed}]}]"
	for _, overlay := range []string{freezeOfSite, failingLookup} {
		frozen, err := compilerWithOverlay(t, plays, overlay).Compile()
		require.NoError(t, err)
		for w, past := range killedAtEachEvent(t, compile(t, plays)) {
			logged := slices.Clone(w.events)
			w.fail["m1 say ask harmless"], w.fail["m2 say ask harmless"] = -1, -1
			rep := w.runner().Run(t.Context(), frozen.Remaining(past), engine.Origin{})
			for _, host := range []string{"m1", "m2"} {
				wasBegun := slices.ContainsFunc(logged, func(e engine.Event) bool { return e.Kind == engine.StepIntent && e.Host == host })
				require.Equal(t, wasBegun, strings.Contains(w.did(), host+" say undrain"), w.did())
				require.Equal(t, wasBegun, w.keys[host+"/a"] == "done", w.did())
				require.Equal(t, wasBegun, strings.Contains(w.did(), host+" say end"), w.did())
				if rep.Err == nil {
					require.Equal(t, !wasBegun, slices.Contains(rep.Postponed(), host), w.did())
				}
			}
		}
	}
}

func TestResumeInAFreezeRunsACleanupOnAnotherHost(t *testing.T) {
	t.Parallel()
	plays := playsOnM2("steps: ["+drainStep+", "+changeOfA+"]") + "- {name: balancer, hosts: m3, steps: [{id: look, action: look}], finally: [" + undrainStep + "]}"
	frozen, err := compilerWithOverlay(t, plays, freezeOfSite).Compile()
	require.NoError(t, err)
	for w, past := range killedAtEachEvent(t, compile(t, plays)) {
		wasDrained := slices.ContainsFunc(w.events, func(e engine.Event) bool { return e.Kind == engine.StepIntent })
		w.runner().Run(t.Context(), frozen.Remaining(past), engine.Origin{})
		require.Equal(t, wasDrained, strings.Contains(w.did(), "m3 say undrain"), w.did())
	}
}

// TestResumeFinishesThePlaysBehindAGateThatHasNotHeldThem starts with a gate that only guards its play, as in release 0.15.0.
func TestResumeFinishesThePlaysBehindAGateThatHasNotHeldThem(t *testing.T) {
	t.Parallel()
	plays := playsOnM2("steps: ["+closedOnM2+", "+changeOfA+"]", "steps: ["+drainStep+"]", "steps: [{id: look, action: look}]", "steps: ["+undrainStep+"]")
	builtIn := compiler(t, plays)
	builtIn.Playbook.Source.Name = "<book.yaml>"
	first, err := builtIn.Compile()
	require.NoError(t, err)
	for w, past := range killedAtEachEvent(t, first) {
		wasDrained := slices.ContainsFunc(w.events, func(e engine.Event) bool { return e.Kind == engine.StepIntent })
		require.NoError(t, w.runner().Run(t.Context(), compile(t, plays).Remaining(past), engine.Origin{}).Err)
		require.Equal(t, wasDrained, strings.Contains(w.did(), "say undrain"), w.did())
		require.Empty(t, w.keys["m2/a"])
	}
}

// TestResumeWithALostCleanup kills a run that has no step for one of its cleanups at each of its events, and resumes it.
func TestResumeWithALostCleanup(t *testing.T) {
	t.Parallel()
	const plays = "plays: [{name: p, hosts: [m1, m2], serial: 1, steps: [{place: before_host}, " + changeOfA + "], finally: [{place: always_after_host}]}]"
	const overlay = "version: 1\ninsert: [{at: before_host, steps: [" + drainStep + "]}, {at: always_after_host, steps: [" +
		"{id: undrain, action: command, when: steps.drain.changed || steps.drain.failed, with: {key: undrain, harmless: true}}]}]"
	first, err := compilerWithOverlay(t, plays, overlay).Compile()
	require.NoError(t, err)
	documents := compilerWithOverlay(t, plays, overlay)
	documents.LostCleanups = []string{"unsilence"}
	second, err := documents.Compile()
	require.NoError(t, err)

	for w, past := range killedAtEachEvent(t, first) {
		var owing []string
		for _, e := range w.events {
			if e.Kind == engine.StepIntent && e.Step == "drain" {
				owing = append(owing, e.Host)
			}
		}
		before := w.did()
		w.log = nil
		rep := w.runner().Run(t.Context(), second.Remaining(past), engine.Origin{})
		did := before + " | " + w.did()
		require.NotContains(t, w.did(), "say drain", did)
		require.Equal(t, "done", w.keys["m2/a"], did)
		require.NoError(t, rep.Err, did)
		require.Equal(t, len(owing) > 0, rep.HasMissedCleanup(), did)
		for _, host := range []string{"m1", "m2"} {
			require.LessOrEqual(t, strings.LastIndex(did, host+" say drain"), strings.LastIndex(did, host+" say undrain"), did)
		}
		for _, host := range owing {
			require.Contains(t, rep.Hosts[host].Findings[0].What, "unsilence", did)
		}
	}
}

func TestImpliedHookPointDoesNotHoldTheExpiryDatesBack(t *testing.T) {
	t.Parallel()
	documents := compilerWithOverlay(t, playsOnM2("steps: [{id: before, action: look}, "+changeOfA+", {id: after, action: look}]"), freezeOfSite)
	look := documents.Registry["look"]
	look.Logged, look.Rechecked = true, true
	documents.Registry["look"] = look
	var ran []string
	for _, step := range newWorld().runCompiled(t, documents).Steps["m2"] {
		if step.Play == "p" && step.Status != engine.StatusSkipped {
			ran = append(ran, step.ID)
		}
	}
	require.Equal(t, []string{"before"}, ran)
}

func TestReplacedStepIsNotBuiltIn(t *testing.T) {
	t.Parallel()
	c := compilerWithOverlay(t, "plays: [{name: p, hosts: m1, steps: [{id: a, action: set, with: {key: a}}, {id: b, action: set, with: {key: b}}]}]",
		"{version: 1, steps: [{id: a, with: {key: other}}, {id: b, action: put, with: {key: b}}]}")
	c.Playbook.Source.Name = "<built-in>"
	steps := newWorld().runCompiled(t, c).Steps["m1"]
	require.True(t, steps[0].IsBuiltIn, "it only has other arguments")
	require.False(t, steps[1].IsBuiltIn)
}
