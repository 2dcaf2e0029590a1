package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const skippedSteps = `  - {id: x, action: look, when: 'false'}
  - {id: many, action: look, each: [1, 2], when: 'false'}
  - {id: single, action: look, once: true, when: 'false'}
`

func TestChangeGetsNoTextOfASkippedStep(t *testing.T) {
	for code, advice := range map[string]string{
		`steps.x.have`:                                             `(steps.x.have ?? "none"), or write when: not steps.x.skipped`,
		`steps.x?.have`:                                            `(steps.x?.have ?? "none")`,
		`steps["x"]["have"] + "/"`:                                 `(steps.x.have ?? "none")`,
		`get(steps.x, "have")`:                                     `(get(steps.x, "have") ?? "none")`,
		`trim(steps.x.have) ?? "none"`:                             `(steps.x.have ?? "none")`,
		`steps.x.text ?? steps.x.have`:                             `(steps.x.have ?? "none")`,
		`let s = steps.x; s.have`:                                  `(s.have ?? "none")`,
		`steps.x.skipped ? steps.x.have : "a"`:                     `(steps.x.have ?? "none")`,
		`let s = trim(steps.x.have); s startsWith "v" ? s[1:] : s`: `(steps.x.have ?? "none")`,
		`let s = steps.x.have; let r = s + "/"; r == "v" ? "" : r`: `(steps.x.have ?? "none")`,
		`steps.single.have`:                                        `(steps.single.have ?? "none")`,
		`hosts["m1"].steps.x.have`:                                 `write when: not hosts.m1.steps.x.skipped`,
		`join(steps.many.have, "")`:                                `(steps.many.have ?? [])`,
	} {
		w := newWorld()
		rep := w.run(t, one(skippedSteps+`  - {id: y, action: put, with: {key: a, value: '<${`+code+`}>'}}`))
		assert.ErrorContains(t, rep.Err, advice, code)
		assert.Empty(t, w.keys, code)
	}
}

func TestChangeMayTestASkippedStep(t *testing.T) {
	for code, want := range map[string]string{
		`steps.x.have ?? ""`:                                                    "",
		`trim(steps.x?.have ?? "none")`:                                         "none",
		`(steps.x.have ?? "none") + string(len(steps.x.names))`:                 "none0",
		`steps.x.skipped ? "none" : steps.x.have`:                               "none",
		`trim(steps.x.have) == "" ? "none" : steps.x.have`:                      "none",
		`let s = trim(steps.x.have); s == "" ? "none" : s`:                      "none",
		`let s = steps.x.have; let r = s == "" ? "none" : s; r == "v" ? "" : r`: "none",
		`"have" in steps.x ? steps.x.have : "none"`:                             "none",
		`join(steps.many.have ?? [], "")`:                                       "",
		`join(gather("x.have"), "")`:                                            "",
		`steps.x.status`:                                                        "skipped",
	} {
		w := newWorld()
		rep := w.run(t, one(skippedSteps+`  - {id: y, action: put, with: {key: a, value: '<${`+code+`}>'}}`))
		require.NoError(t, rep.Err, code)
		assert.Equal(t, "<"+want+">", w.keys["m1/a"], code)
	}
}

func TestAdviceForASkippedStepFitsIntoYAML(t *testing.T) {
	rep := newWorld().run(t, one(skippedSteps+`  - {id: y, action: put, when: "host.name in ['m1']", with: {key: "${steps.x.have}"}}`))
	require.ErrorContains(t, rep.Err, `(steps.x.have ?? 'none'), or write when: 'not steps.x.skipped && (host.name in [''m1''])'`)
}

// The step x is skipped on m2, and the hook at %s reads it.
const (
	skipsOnM2 = `plays:
- name: work
  hosts: [m1, m2]
  serial: 1
  steps:
  - {id: x, action: look, when: host.name == "m1", with: {text: path}}
  - place: before_host
  - {id: a, action: set, with: {key: a}}
  - place: after_host
  finally: [{place: always_after_host}]
- {name: end, hosts: m2, steps: [{place: after_run}]}
`
	readsX = `{version: 1, insert: [{at: %s, steps: [{id: ship, action: command, with: {key: "ship/${steps.x.text}", harmless: true}}]}]}`
)

func withHook(t *testing.T, place string) engine.Compiler {
	t.Helper()
	overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: fmt.Appendf(nil, readsX, place)})
	require.NoError(t, err)
	c := compiler(t, skipsOnM2)
	c.Overlays = []*schema.Overlay{overlay}
	return c
}

func TestHookWithoutItsTextIsLeftOut(t *testing.T) {
	for _, c := range []struct {
		place                    string
		isRepair, isPlan, goesOn bool
	}{
		{place: "after_host", goesOn: true},
		{place: "after_host", isPlan: true, goesOn: true},
		{place: "after_run", goesOn: true},
		{place: "before_host"},
		{place: "before_host", isRepair: true, goesOn: true},
		{place: "always_after_host", isRepair: true, goesOn: true},
	} {
		documents := withHook(t, c.place)
		documents.IsRepair, documents.Run.Plan = c.isRepair, c.isPlan
		plan, err := documents.Compile()
		require.NoError(t, err, c)
		w := newWorld()
		rep := w.runner().Run(t.Context(), plan, engine.Origin{})
		assert.NotRegexp(t, `m2 \w+ ship`, w.did(), c)
		if !c.goesOn {
			assert.ErrorContains(t, rep.Err, "the step x was skipped", c)
			continue
		}
		require.NoError(t, rep.Err, c)
		assert.Equal(t, !c.isPlan, strings.Contains(w.did(), "m2 set a"), c)
		require.Len(t, rep.Hosts["m2"].Findings, 1, c)
		assert.Contains(t, rep.Hosts["m2"].Findings[0].What, "step ship is left out", c)
		assert.True(t, rep.HasLeftOutHook(), c)
	}
}

func TestCleanupThatCouldGetNoTextIsRefused(t *testing.T) {
	_, err := withHook(t, "always_after_host").Compile()
	require.ErrorContains(t, err, "the cleanup ship cannot run if the step x is skipped")
	require.NotContains(t, err.Error(), "when:", "a condition would leave the node drained")

	const book = `vars: {yes_please: true}
plays:
- name: work
  hosts: [m1, m2]
  steps: [%s]
  finally: [{id: tidy, action: put, %s}]
`
	const onM1, reads = `{id: x, action: look, when: host.name == "m1"}`, "with: {key: '${steps.x.have}'}"
	key := func(code string) string { return "with: {key: '${" + code + "}'}" }
	drainIf := func(condition string) string {
		return ", {id: a, action: put, when: '" + condition + "', with: {key: a}}"
	}
	for _, c := range []struct {
		steps, cleanup string
		isRefused      bool
	}{
		{onM1, reads, true},
		{onM1, "when: run.failed, " + reads, true},
		{onM1, "with: {key: '${hosts.m2.steps.x.have}'}", true},
		{`{id: x, action: look, each: [1], when: host.name == "m1"}`, `with: {key: '${join(steps.x.have, "")}'}`, true},
		{"{id: gate, action: later}, {id: x, action: look}", reads, true},
		{"{id: a, action: put, with: {key: a}}, {id: x, action: look, when: steps.a.changed}", reads, true},
		{"{id: a, action: put, with: {key: a}}, {id: x, action: look, when: steps.a.changed}", "when: steps.a.changed, " + reads, false},
		{onM1 + ", {id: a, action: put, with: {key: a}}", "when: steps.a.changed, " + reads, true},
		{onM1 + ", {id: a, action: put, when: not steps.x.skipped, with: {key: a}}", "when: steps.a.skipped, " + reads, true},
		{onM1 + ", {id: a, action: put, when: not steps.x.skipped, with: {key: a}}", "when: steps.a.changed or steps.a.failed, " + reads, false},
		{onM1 + drainIf(`trim(steps.x.have) != "true"`), "when: steps.a.changed, " + reads, true},
		{onM1 + drainIf(`trim(steps.x.have) == "true"`), "when: steps.a.changed, " + reads, false},
		{onM1 + drainIf(`steps.x.have != ""`), `when: 'run.failed ? !steps.x.skipped : steps.a.changed', ` + reads, false},
		{onM1 + drainIf(`steps.x.have != ""`), `when: 'steps.a.status in ["changed", "failed"]', ` + reads, false},
		{onM1 + drainIf(`steps.x.have != ""`), "when: steps.a.changed || run.failed, " + reads, true},
		{onM1 + drainIf(`host.name == "m1"`), "when: steps.a.changed, " + reads, false},
		{onM1 + ", {id: a, action: put, " + reads + "}", "when: steps.a.changed, " + reads, false},
		{onM1 + ", {id: a, action: put, " + reads + "}", "when: steps.a.changed || steps.a.failed, " + reads, true},
		{"{id: a, action: command, with: {key: a, harmless: true}}, {id: gate, action: later}, {id: x, action: look}", "when: steps.a.changed, " + reads, true},
		{onM1, `when: steps.x.have != "true", ` + reads, true},
		{onM1, `when: steps.x.have contains host.name, ` + reads, false},
		{onM1, key(`steps.x.count == 0 ? steps.x.have : "none"`), true},
		{onM1, key(`run.failed ? get(steps.x, "have") : "none"`), true},
		{onM1, key(`hosts[host.name].steps.x.have`), true},
		{onM1, key(`join(map(["m2"], hosts[#].steps.x.have), "")`), true},
		{onM1, key(`join(map(["m1"], hosts[#].steps.x.have), "")`), false},
		{onM1, key(`join(map(filter(values(hosts), not .steps.x.skipped), .steps.x.have), "")`), false},
		{onM1, key(`let r = steps.x; r.have`), true},
		{onM1, key(`let r = steps.x; r.skipped ? "none" : r.have`), false},
		{onM1, key(`get(steps.x, "have") ?? "none"`), false},
		{onM1 + ", {id: y, action: look}", key(`steps.y.have == "a" ? steps.x.have : "none"`), true},
		{"{id: x, action: look}", reads, false},
		{"{id: x, action: look, when: vars.yes_please}", reads, false},
		{`{id: x, action: look, once: true, when: host.name == "m1"}`, reads, false},
		{onM1, "when: not steps.x.skipped, " + reads, false},
		{onM1, `when: host.name != "m2", ` + reads, false},
		{onM1, "with: {key: '${hosts.m1.steps.x.have}'}", false},
		{onM1, `with: {key: '${steps.x.have ?? "none"}'}`, false},
		{onM1, `with: {key: '${steps.x.skipped ? "none" : steps.x.have}'}`, false},
		{onM1, "with: {key: 'k${steps.x.count}'}", false},
	} {
		documents := compiler(t, fmt.Sprintf(book, c.steps, c.cleanup))
		_, err := documents.Compile()
		if !c.isRefused {
			assert.NoError(t, err, c)
			continue
		}
		assert.ErrorContains(t, err, "the cleanup tidy cannot run", c)
		documents.Run.Operation = "run-0"
		_, err = documents.Compile()
		assert.NoError(t, err, "a resumed run must start: %v", c)
	}
}

func TestConditionOfACleanupMayReadAMissingField(t *testing.T) {
	w := newWorld()
	rep := w.run(t, `plays:
- name: work
  hosts: m1
  steps: [{id: x, action: look, with: {text: "{}"}}]
  finally: [{id: tidy, action: put, when: fromJSON(steps.x.text).keep != true, with: {key: a}}]
`)
	require.NoError(t, rep.Err)
	require.Equal(t, "m1 set a", w.did())
}

func TestCertbooksOwnStepMayGetAnEmptyText(t *testing.T) {
	for _, isCopied := range []bool{true, false} {
		c := compiler(t, one(skippedSteps+"  - {id: y, action: put, with: {key: 'a${steps.x.have}'}}"))
		c.Playbook.Plays[0].Steps[3].IsCopied = isCopied
		if !isCopied {
			c.Playbook.Source.Name = "<renew.yaml>"
		}
		plan, err := c.Compile()
		require.NoError(t, err)
		w := newWorld()
		require.NoError(t, w.runner().Run(t.Context(), plan, engine.Origin{}).Err)
		require.Equal(t, "m1 set a", w.did())
	}
}

// The first attempt stands for one of an earlier release, whose gate has opened on the missing field.
func TestMissingFieldLetsAResumedRunFinishItsHost(t *testing.T) {
	const plays = `plays:
- name: work
  hosts: [m1, m2]
  serial: 1
  on_failure: stop
  steps:
  - {id: x, action: look, with: {text: "{}"}}
  - {id: gate, action: later, when: 'fromJSON(steps.x.text).frozen%s'}
  - {id: a, action: put, with: {key: a}}
  - {id: b, action: put, with: {key: b}}
`
	w := newWorld()
	w.fail["m1 set b"] = 1
	require.Error(t, w.run(t, fmt.Sprintf(plays, " ?? false")).Err)
	w.again(t, fmt.Sprintf(plays, ""), &engine.Past{})
	require.Contains(t, w.keys, "m1/b")
	require.NotContains(t, w.keys, "m2/a")
}

func TestOmittedOutputHasNoValueInAResumedRun(t *testing.T) {
	const plays = `plays:
- {name: ask, hosts: m1, steps: [{id: ask, action: omit}]}
- name: work
  hosts: m1
  steps:
  - {id: first, action: put, with: {key: first}}
  - {id: second, action: put, when: steps.ask.count == 0, with: {key: second}}
`
	w := newWorld()
	w.fail["m1 set first"] = 1
	require.Error(t, w.run(t, plays).Err)
	require.ErrorContains(t, w.again(t, plays, &engine.Past{}).Err, "the plug-in has not printed it")
}

func TestRepairDrainsNoNodeIfItsCleanupMayBeLeftOut(t *testing.T) {
	drain, err := schema.ParseOverlay(&schema.Source{Name: "drain.yaml", Data: []byte(
		`{version: 1, insert: [{at: before_host, steps: [{id: drain, action: command, with: {key: drain, harmless: true}}]}]}`)})
	require.NoError(t, err)
	for place, drains := range map[string]bool{"after_host": true, "always_after_host": false} {
		documents := withHook(t, place)
		documents.Overlays, documents.IsRepair = append(documents.Overlays, drain), true
		plan, err := documents.Compile()
		require.NoError(t, err)
		w := newWorld()
		require.NoError(t, w.runner().Run(t.Context(), plan, engine.Origin{}).Err)
		assert.Contains(t, w.did(), "m2 set a")
		assert.Equal(t, drains, strings.Contains(w.did(), "drain"), place)
	}
}

func TestCleanupMayReadWhatItsDrainReadsFromBeforeRun(t *testing.T) {
	const plays = "plays: [{name: start, hosts: [m1, m2], steps: [{place: before_run}]},\n" +
		"  {name: p, hosts: [m1, m2], steps: [{place: before_host}, " + changeOfA + "], finally: [{place: always_after_host}]}]"
	const overlay = `version: 1
insert:
- {at: before_run, steps: [{id: x, action: look}]}
- {at: before_host, steps: [{id: drain, action: command, with: {key: '${steps.x.have}', harmless: true}}]}
- {at: always_after_host, steps: [{id: undrain, action: command, when: '%s', with: {key: '${steps.x.have}', harmless: true}}]}
`
	for when, isSafe := range map[string]bool{"steps.drain.changed || steps.drain.failed": true, "not change.failed": false} {
		_, err := compilerWithOverlay(t, plays, fmt.Sprintf(overlay, when)).Compile()
		assert.Equal(t, isSafe, err == nil, "%s: %v", when, err)
	}
}

// The first attempt stands for one of an earlier release, which has given the empty text to the cleanup on m2.
func TestResumeDrainsNoNodeIfItsCleanupMayLackAText(t *testing.T) {
	t.Parallel()
	const plays = "plays: [{name: p, hosts: [m1, m2], serial: 1, steps: [{place: before_host}, " + changeOfA + "], finally: [{place: always_after_host}]}]"
	const overlay = `version: 1
insert:
- {at: before_host, steps: [{id: x, action: look, when: host.name == "m1"}, ` + drainStep + `]}
- {at: always_after_host, steps: [{id: undrain, action: command, with: {key: 'undrain${steps.x.text%s}', harmless: true}}]}
`
	first, err := compilerWithOverlay(t, plays, fmt.Sprintf(overlay, ` ?? ""`)).Compile()
	require.NoError(t, err)
	documents := compilerWithOverlay(t, plays, fmt.Sprintf(overlay, ""))
	documents.AcceptSlips = true
	second, err := documents.Compile()
	require.NoError(t, err)

	for w, past := range killedAtEachEvent(t, first) {
		isOwedOnM2 := false
		for _, e := range w.events {
			if e.Host == "m2" && e.Step == "drain" && e.Kind == engine.StepIntent {
				isOwedOnM2 = true
			}
			if e.Host == "m2" && e.Step == "undrain" && e.Kind == engine.StepChanged {
				isOwedOnM2 = false
			}
		}
		before := w.did()
		w.log = nil
		rep := w.runner().Run(t.Context(), second.Remaining(past), engine.Origin{})
		did := before + " | " + w.did()
		require.NoError(t, rep.Err, did)
		require.NotContains(t, w.did(), "say drain", did)
		require.Equal(t, "done", w.keys["m2/a"], did)
		require.LessOrEqual(t, strings.LastIndex(did, "m1 say drain"), strings.LastIndex(did, "m1 say undrain"), did)
		require.Equal(t, isOwedOnM2, rep.HasMissedCleanup(), did)
	}
}
