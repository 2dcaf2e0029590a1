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
	"frozen": {"type": "boolean"}, "state": {"type": "string"}, "count": {"type": "integer"}}}`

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
	report := runner.Run(t.Context(), plan, engine.Origin{})
	require.NoError(t, report.Err)
	return report.Steps["m1"]
}

func TestGateWarnsOfAnOmittedOutput(t *testing.T) {
	postponeIf := func(when string) string { return "action: postpone, with: {reason: frozen}, when: '" + when + "'" }
	const complete = `{"outputs": {"frozen": false, "state": "", "count": 0}}`
	for _, c := range []struct {
		gate, warning string
		isClosed      bool
	}{
		{gate: postponeIf("steps.today.frozen"), warning: "the output frozen has no value"},
		{gate: postponeIf("steps.today?.frozen"), warning: "the output frozen has no value"},
		{gate: postponeIf(`steps.today.state == "frozen"`), warning: "the output state has no value"},
		{gate: postponeIf("hosts.m1.steps.today.count > 0"), warning: "the output count has no value"},
		{gate: "action: assert, with: {that: '${!steps.today.frozen}', attention: true}", warning: "the output frozen has no value"},
		{gate: postponeIf("(steps.today.frozen) ?? false")},
		{gate: postponeIf("(steps.today?.count ?? 0) > 0")},
		{gate: postponeIf("steps.today.failed && steps.today.frozen")},
		{gate: postponeIf("(steps.today.frozen) ?? true"), warning: "the output frozen has no value"},
		{gate: postponeIf(`(steps.today.state ?? "frozen") == "frozen"`), warning: "the output state has no value"},
		{gate: postponeIf("!(steps.today?.frozen ?? true)"), isClosed: true},
	} {
		for _, answer := range []string{"", `{"outputs": {}}`, `{"outputs": {"frozen": null, "state": null}}`, complete} {
			steps := runPlan(t, gatedPlan(t, answer, c.gate))
			note := c.gate + " after " + answer
			require.Equal(t, c.isClosed, steps[1].Postponed != "", note)
			if c.warning == "" || answer == complete {
				require.Empty(t, steps[1].Warnings, note)
			} else {
				require.Len(t, steps[1].Warnings, 1, note)
				require.Contains(t, steps[1].Warnings[0], c.warning, note)
			}
		}
	}
}

func TestOmittedOutputStillCountsAsEmpty(t *testing.T) {
	for _, that := range []string{
		`steps.today.frozen && steps.today.count == 0 && steps.today.state == ""`,
		`(steps.today?.count ?? 7) == 0 && (hosts.m1.steps.today.state ?? "other") == ""`,
		`steps.today?.count != nil`,
		`!(string(keys(steps.today)) contains "unknown") && !(toJSON(hosts.m1.steps.today) contains "unknown")`,
		`len(gather("today.count")) == 1`,
	} {
		steps := runPlan(t, gatedPlan(t, `{"outputs": {"frozen": true}}`, "action: assert, with: {that: '${"+that+"}'}"))
		require.Empty(t, steps[1].Warnings, "this step is no gate")
	}
}
