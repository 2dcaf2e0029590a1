package engine_test

import (
	"fmt"
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

const playsWithOnce = `plays:
- {name: first, hosts: masters, on_failure: continue, steps: [{id: first, action: set, with: {key: first}}]}
- {name: begin, hosts: masters, steps: [{place: before_run}]}
- name: work
  hosts: masters
  serial: 1
  steps: [{place: before_host}, {id: a, action: set, once: true, %s}]
`

const hooksThatSpeak = `version: 1
insert:
- {at: before_run, steps: [{id: notice, action: command, with: {key: notice, harmless: true}}]}
- {at: before_host, steps: [{id: drain, action: command, with: {key: drain, harmless: true}}]}
`

func TestOnceWakesHooksThatItsOwnHostLacks(t *testing.T) {
	overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: []byte(hooksThatSpeak)})
	require.NoError(t, err)
	documents := compiler(t, `plays:
- {name: begin, hosts: m2, steps: [{place: before_run}]}
- {name: work, hosts: masters, serial: 1, steps: [{place: before_host}, {id: a, action: set, once: true, with: {key: a}}]}
`)
	documents.Overlays = []*schema.Overlay{overlay}
	plan, err := documents.Compile()
	require.NoError(t, err)

	w := newWorld()
	w.runner().Run(t.Context(), plan, engine.Origin{})
	require.Equal(t, "m2 say notice, m1 say drain, m1 set a", w.did())
}

func TestOnceWakesHooksIfItsFirstHostMayFail(t *testing.T) {
	const plays = `plays:
- {name: begin, hosts: [m1, m2], steps: [{place: before_run}]}
- {name: look, hosts: [m1, m2], on_failure: %s, steps: [{id: look, action: look}]}
- {name: work, hosts: [m1, m2], serial: 1, on_failure: %s, steps: [{place: before_host}, {id: a, action: set, once: true, with: {key: a}}]}
`
	for _, policies := range [][]any{{"stop", "continue"}, {"continue", "stop"}} {
		overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: []byte(hooksThatSpeak)})
		require.NoError(t, err)
		documents := compiler(t, fmt.Sprintf(plays, policies...))
		documents.Overlays = []*schema.Overlay{overlay}
		plan, err := documents.Compile()
		require.NoError(t, err)

		w := newWorld()
		w.keys["m1/a"] = "done"
		w.runner().Run(t.Context(), plan, engine.Origin{})
		require.Equal(t, "m2 say notice", w.did(), policies)
	}
}

func TestOnceWakesHooksOnlyForItsOwnHost(t *testing.T) {
	const plain, notOnM1 = "with: {key: a}", `when: host.name != "m1", with: {key: a}`
	for name, c := range map[string]struct{ step, done, fails, want string }{
		"the first host needs nothing":        {step: plain, done: "m1/a"},
		"the first host changes":              {step: plain, want: "m1 say notice, m1 say drain, m1 set a"},
		"the chosen host needs nothing":       {step: notOnM1, done: "m2/a"},
		"the chosen host changes":             {step: notOnM1, done: "m1/a", want: "m2 say notice, m2 say drain, m2 set a"},
		"the first host has failed":           {step: plain, done: "m1/a", fails: "m1", want: "m1 set first, m2 say notice, m2 say drain, m2 set a"},
		"the first host has done its item":    {step: `each: [a], with: {key: "${item}"}`, done: "m1/a"},
		"the condition reads a step's result": {step: `when: steps.first.status == "ok", with: {key: a}`, done: "m1/a", want: "m2 say notice"},
	} {
		t.Run(name, func(t *testing.T) {
			overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: []byte(hooksThatSpeak)})
			require.NoError(t, err)
			documents := compiler(t, fmt.Sprintf(playsWithOnce, c.step))
			documents.Overlays = []*schema.Overlay{overlay}
			plan, err := documents.Compile()
			require.NoError(t, err)

			w := newWorld()
			for _, key := range []string{"m1/first", "m2/first", "m3/first", c.done} {
				w.keys[key] = "done"
			}
			if c.fails != "" {
				delete(w.keys, c.fails+"/first")
				w.fail[c.fails+" set first"] = -1
			}
			w.runner().Run(t.Context(), plan, engine.Origin{})
			require.Equal(t, c.want, w.did())
		})
	}
}

func TestOnceWakesHooksIfAGateMayPostponeItsFirstHostAlone(t *testing.T) {
	const plays = `plays:
- {name: early, hosts: masters, steps: [{id: seen, action: look}, %s]}
- {name: begin, hosts: masters, steps: [{place: before_run}]}
- name: work
  hosts: masters
  steps: [{id: ask, action: look, once: true}, {id: look, action: look}, %s, {id: a, action: set, once: true, with: {key: a}}]
`
	const noEarlyGate, noGate = "{id: other, action: look}", "{id: gate, action: look}"
	gate := func(when string) string { return fmt.Sprintf("{id: gate, action: later, when: %q}", when) }
	for name, c := range map[string]struct{ early, own, done, want string }{
		"m1 is postponed":           {noEarlyGate, gate("host.name == 'm1'"), "m1/a", "m2 say notice, m2 set a"},
		"m1 is postponed again":     {noEarlyGate, gate("host.name == 'm1'"), "m2/a", ""},
		"a variable postpones m1":   {noEarlyGate, gate("string(vars.own) == 'g'"), "m1/a", "m2 say notice, m2 set a"},
		"a result may postpone m1":  {noEarlyGate, gate("steps.look.failed"), "m1/a", ""},
		"a result postpones m1":     {noEarlyGate, gate("!steps.look.failed && host.name == 'm1'"), "m1/a", "m2 say notice, m2 set a"},
		"it postpones m1 again":     {noEarlyGate, gate("!steps.look.failed && host.name == 'm1'"), "m2/a", ""},
		"m3 is postponed":           {noEarlyGate, gate("host.name == 'm3'"), "m1/a", ""},
		"the gate is for all hosts": {noEarlyGate, gate("steps.ask.failed"), "m1/a", ""},
		"the gate has once":         {noEarlyGate, "{id: gate, action: later, once: true, when: steps.look.failed}", "m1/a", ""},
		"an earlier gate is closed": {gate("host.name == 'm1'"), noEarlyGate, "m1/a", "m2 say notice, m2 set a"},
		"an earlier gate is open":   {gate("steps.seen.failed"), noEarlyGate, "m1/a", ""},
		"there is no gate":          {noEarlyGate, noGate, "m1/a", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.keys[c.done] = "done"
			w.runWithHooks(t, fmt.Sprintf(plays, c.early, c.own), hooksThatSpeak)
			require.Equal(t, c.want, w.did())
		})
	}
}

func TestGateWithOnceMayBeOpenedByAnotherHost(t *testing.T) {
	w := newWorld()
	w.keys["m1/a"] = "done"
	w.runWithHooks(t, `plays:
- {name: begin, hosts: masters, steps: [{place: before_run}]}
- name: work
  hosts: [m1, m2]
  steps: [{id: gate, action: later, once: true, with: {open: "${host.name == 'm1'}"}}, {id: a, action: set, with: {key: a}}]
`, hooksThatSpeak)
	require.Equal(t, "m2 say notice, m2 set a", w.did())
}

func TestStepOnAnotherMachineWakesOnlyTheHooksOfTheRun(t *testing.T) {
	w := newWorld()
	w.runWithHooks(t, `plays:
- {name: begin, hosts: m1, steps: [{place: before_run}]}
- {name: work, hosts: m1, steps: [{place: before_host}, {id: a, action: command, on: m3, with: {key: a}}]}
`, hooksThatSpeak)
	require.Contains(t, w.did(), "m1 say notice")
	require.NotContains(t, w.did(), "drain")
}

// TestOnceDoesNotStopAnotherHostHalfway has a step with once that only finds its work after another host has changed.
func TestOnceDoesNotStopAnotherHostHalfway(t *testing.T) {
	w := newWorld()
	w.keys["m1/publish"], w.keys["m2/cert"] = "done", "done"
	w.runWithHooks(t, `plays:
- {name: begin, hosts: masters, steps: [{place: before_run}]}
- {name: first, hosts: m3, steps: [{id: cert, action: set, with: {key: cert}}, {id: ask, action: look, on: m1}]}
- name: work
  hosts: masters
  steps:
  - {id: gate, action: later, when: "host.name == 'm1'"}
  - {id: publish, action: set, once: true, when: "hosts.m3.steps.ask.status == 'ok'", with: {key: publish}}
  - {id: reload, action: set, when: "host.name == 'm3'", with: {key: reload}}
`, hooksThatSpeak)
	require.Contains(t, w.did(), "m2 set publish")
	require.Contains(t, w.did(), "m3 set reload")
}

// TestOnceBehindAGateThatCannotBeForeseen has a gate that reads the result of a step on another machine.
func TestOnceBehindAGateThatCannotBeForeseen(t *testing.T) {
	const plays = `plays:
- {name: begin, hosts: masters, steps: [{place: before_run}]}
- name: work
  hosts: masters
  steps:
  - {id: ask, action: look, on: m3}
  - {id: gate, action: later, when: "!steps.ask.failed && host.name == '%s'"}
  - {id: a, action: set, once: true, with: {key: a}}
`
	const noHooks = "version: 1\ninsert: [{at: after_run, steps: [{id: last, action: look}]}]"
	for name, c := range map[string]struct{ closedOn, done, hooks, want string }{
		"an idle run wakes no hook":       {"m3", "m1/a", hooksThatSpeak, ""},
		"no change skips the hooks":       {"m1", "m1/a", hooksThatSpeak, ""},
		"the hooks have run":              {"m1", "m3/a", hooksThatSpeak, "m1 say notice, m2 set a"},
		"there is no hook that it passes": {"m1", "m1/a", noHooks, "m2 set a"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.keys[c.done] = "done"
			w.runWithHooks(t, fmt.Sprintf(plays, c.closedOn), c.hooks)
			require.Equal(t, c.want, w.did())
		})
	}
}
