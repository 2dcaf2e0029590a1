package plugin

import (
	"context"
	"testing"
	"time"

	"certbook/actions/basic"
	"certbook/engine"
	"certbook/engine/host/hosttest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

const calendar = `"operations": ["check"], "outputs": {"properties": {
	"frozen": {"type": "boolean"}, "state": {"type": "string"}, "count": {"type": "integer"}, "more": {"type": "object"},
	"window": {"type": "object", "properties": {"open": {"type": "boolean"}}},
	"days": {"type": "array", "items": {"type": "object", "properties": {"off": {"type": "boolean"}}}}}}`

// gatedPlan returns a plan whose step today is a plug-in that prints an answer. A gate and a command follow it.
func gatedPlan(t *testing.T, answer, gate string) engine.Compiler {
	t.Helper()
	spec, err := load(install(t, calendar, "echo '"+answer+"'"))
	require.NoError(t, err)
	book, err := schema.ParsePlaybook(&schema.Source{Name: "mine.yaml", Data: []byte(`{version: 1, name: mine, plays: [{name: mine, hosts: m1, steps: [
		{id: today, action: calendar}, {id: gate, ` + gate + `}, {id: work, action: run-command, with: {argv: [touch, /made], harmless: true}}]}]}`)})
	require.NoError(t, err)
	inventory, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte("{version: 1, hosts: {m1}}")})
	require.NoError(t, err)
	registry := engine.Registry{"calendar": spec, "postpone": basic.PostponeSpec(), "assert": basic.AssertSpec(), "run-command": basic.RunCommandSpec()}
	return engine.Compiler{Registry: registry, Playbook: book, Inventory: inventory}
}

// runPlan runs a plan on a host in memory, and returns the reports of its steps.
func runPlan(t *testing.T, documents engine.Compiler) []*engine.StepReport {
	t.Helper()
	plan, err := documents.Compile()
	require.NoError(t, err)
	runner := engine.Runner{
		Dial: func(context.Context, string) (engine.Machine, error) { return hosttest.NewFake(), nil },
		Emit: func(engine.Event) error { return nil },
		Now:  time.Now,
	}
	return runner.Run(t.Context(), plan, engine.Origin{}).Steps["m1"]
}

func postponeIf(when string) string {
	return "action: postpone, with: {reason: frozen}, when: '" + when + "'"
}

func TestConditionFailsOnAnOmittedOutput(t *testing.T) {
	const complete = `{"outputs": {"frozen": false, "state": "", "count": 0, "window": {"open": true}, "days": [{"off": false}], "more": {"x": 0}}}`
	for when, advice := range map[string]string{
		"steps.today.frozen":               "write either (steps.today.frozen ?? true) or (steps.today.frozen ?? false)",
		`steps.today["state"] == "frozen"`: `write (steps.today.state ?? "")`,
		"hosts.m1.steps.today.count > 0":   "write (hosts.m1.steps.today.count ?? 0)",
		"not steps.today.window.open":      "open ?? false)",
		"any(steps.today.days, .off)":      " ?? ",
		"steps.today.more.x == 1":          "x ?? 0)",
		`any(gather("today.frozen"), #)`:   "let the plug-in print it",
	} {
		for _, answer := range []string{"", `{"outputs": {"frozen": null, "window": {}, "days": [{}], "more": {}}}`} {
			gate := runPlan(t, gatedPlan(t, answer, postponeIf(when)))[1]
			require.Equal(t, engine.StatusFailed, gate.Status, "%s after %s", when, answer)
			require.Contains(t, gate.Reason, advice)
		}
		require.Equal(t, engine.StatusSkipped, runPlan(t, gatedPlan(t, complete, postponeIf(when)))[1].Status, when)
	}
}

func TestConditionMayExpectAnOmittedOutput(t *testing.T) {
	for when, isClosed := range map[string]bool{
		"steps.today.frozen ?? false":                   false,
		"steps.today.frozen ?? true":                    true,
		"steps.today.window.open ?? true":               true,
		"steps.today.window?.open ?? true":              true,
		"steps.today.window == nil":                     true,
		`(steps.today.state ?? "frozen") == "frozen"`:   true,
		"steps.today?.frozen":                           false,
		"steps.today?.count > 0":                        false,
		`"frozen" not in steps.today`:                   true,
		`"frozen" in steps.today && steps.today.frozen`: false,
		"steps.today.failed && steps.today.frozen":      false,
		`string(keys(steps.today)) contains "unknown"`:  false,
	} {
		gate := runPlan(t, gatedPlan(t, `{"outputs": {}}`, postponeIf(when)))[1]
		require.NotEqual(t, engine.StatusFailed, gate.Status, gate.Reason)
		require.Equal(t, isClosed, gate.Postponed != "", when)
	}
}

func TestConditionFailsOnWhatAnItemHasOmitted(t *testing.T) {
	for when, status := range map[string]engine.Status{
		"any(steps.many.frozen, #)":             engine.StatusFailed,
		"any(steps.many.window, not .open)":     engine.StatusFailed,
		"any(steps.many.frozen ?? [], #)":       engine.StatusSkipped,
		"any(steps.many.window, .open ?? true)": engine.StatusOK,
	} {
		steps := "action: assert, with: {that: true}}, {id: many, action: calendar, each: [a, b]}, {id: last, " + postponeIf(when)
		require.Equal(t, status, runPlan(t, gatedPlan(t, `{"outputs": {"window": {}}}`, steps))[4].Status, when)
	}
}

func TestOmittedOutputIsEmptyInAnArgument(t *testing.T) {
	const warning = `action: assert, with: {that: true, warning: '${steps.today.count}/${steps.today?.count ?? 7}/${steps.today.state}'}`
	require.Equal(t, []string{"0/0/"}, runPlan(t, gatedPlan(t, `{"outputs": {"frozen": true}}`, warning))[1].Warnings)
}
