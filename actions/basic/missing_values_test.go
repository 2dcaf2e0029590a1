package basic

import (
	"strings"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// answerOf is a step whose stdout is some JSON.
func answerOf(json string) string {
	return "action: run-command\nwith: {argv: [echo, '" + json + "'], read_only: true}"
}

func TestEachKindOfConditionFailsOnAMissingField(t *testing.T) {
	const field = "fromJSON(steps.a.stdout).frozen"
	answer := answerOf(`{"error": "s3cret"}`)
	for _, steps := range [][]string{
		{answer, "action: postpone\nwith: {reason: frozen}\nwhen: " + field},
		{answer, echo + "\nwhen: " + field},
		{answer, "action: assert\nwith: {that: '${" + field + " != true}', attention: true}"},
		{answer + "\nretry: {attempts: 1, until: " + field + " != true}"},
		{strings.Replace(answer, "true}", "true, failed_when: fromJSON(stdout).frozen}", 1)},
		{strings.Replace(answer, "true}", "true, changed_when: fromJSON(stdout).frozen}", 1)},
	} {
		report := runSteps(t, steps...)
		require.ErrorContains(t, report.Err, ".frozen has no value, because the answer lacks it", steps)
		assert.NotContains(t, report.Err.Error(), "s3cret")
	}
	report := runSteps(t, answer, "action: postpone\nwith: {reason: frozen}\nwhen: "+field)
	assert.ErrorContains(t, report.Err, "choose a default that keeps this gate closed")
}

func TestAdviceForAMissingFieldWorks(t *testing.T) {
	const answer = `{"none": null, "data": {}, "items": [{"name": "x"}], "flags": [null]}`
	for _, c := range []struct{ when, wrong, advice string }{
		{`J.state == "frozen"`, "J.state", `(J.state ?? "")`},
		{`J["state"] in ["frozen"]`, `J["state"]`, `(J.state ?? "")`},
		{`J[host.name] == vars.first`, "J[host.name]", `(J[host.name] ?? nil)`},
		{`get(J, "state") == "frozen"`, `get(J, "state")`, `(get(J, "state") ?? "")`},
		{`J.none`, "J.none", "(J.none ?? false)"},
		{`J.flags[0]`, "J.flags[0]", "(J.flags[0] ?? false)"},
		{`J.data.count > 0`, "J.data.count", "(J.data.count ?? 0)"},
		{`J.result.frozen`, "J.result.frozen", "(J.result?.frozen ?? false)"},
		{`J.result.frozen ?? false`, "J.result.frozen", "J.result?.frozen"},
		{`J.result[0].frozen`, "J.result[0].frozen", "(J.result?.[0]?.frozen ?? false)"},
		{`len(J.freezes) > 0`, "J.freezes", "(J.freezes ?? [])"},
		{`host.name in J.frozen`, "J.frozen", "(J.frozen ?? [])"},
		{`J.note contains "freeze"`, "J.note", `(J.note ?? "")`},
		{`any(J.items, .state == "frozen")`, ".state", `(.state ?? "")`},
		{`len(filter(J.items, #.frozen == true)) > 0`, "#.frozen", `(.frozen ?? false)`},
		{`let answer = J; answer.frozen`, "answer.frozen", `(answer.frozen ?? false)`},
		{`(J.state == "frozen") ?? true`, "J.state", `(J.state ?? "")`},
		{`fromJSON("null")`, `fromJSON("null")`, `(fromJSON("null") ?? false)`},
		{`fromPairs(toPairs(J)).frozen`, "fromPairs(toPairs(J)).frozen", `(fromPairs(toPairs(J)).frozen ?? false)`},
		{`len(steps.b.stdout) == 0 && J.frozen`, "J.frozen", `(J.frozen ?? false)`},
	} {
		inFull := strings.NewReplacer("JSON", "JSON", "J", "fromJSON(steps.a.stdout)").Replace
		run := func(when string) *engine.Report {
			return runSteps(t, answerOf(answer), echo+"\nwhen: 'false'", echo+"\nwhen: '"+inFull(when)+"'")
		}
		advice := c.advice
		if start, isBoolean := strings.CutSuffix(advice, "?? false)"); isBoolean {
			advice = "either " + start + "?? true) or " + advice
		}
		assert.ErrorContains(t, run(c.when).Err, "write "+inFull(advice), c.when)
		corrected := run(strings.Replace(c.when, c.wrong, c.advice, 1))
		require.NoError(t, corrected.Err, c.when)
		assert.Equal(t, engine.StatusSkipped, corrected.Steps["m1"][2].Status, c.when)
	}
}

func TestConditionMayExpectAMissingField(t *testing.T) {
	for when, holds := range map[string]bool{
		`J.frozen ?? true`:                                 true,
		`J.frozen ?? J.other ?? false`:                     false,
		`(J.ok && J.frozen) ?? true`:                       true,
		`J?.frozen`:                                        false,
		`J.result?.frozen == true`:                         false,
		`J.none == nil && nil == J.frozen`:                 true,
		`J.count != nil && J.count > 1`:                    false,
		`J.frozen in [nil, false]`:                         true,
		`"frozen" in J && J.frozen`:                        false,
		`"none" in J && J.none`:                            false,
		`let n = J.count; n != nil && n > 1`:               false,
		`J.ok || J.frozen`:                                 true,
		`steps.a.changed && J.frozen`:                      false,
		`J.ok && vars.servers[0].frozen`:                   false,
		`J.ok && {"m2": true}[host.name]`:                  false,
		`J.ok && fromJSON(toJSON(vars.servers))[0].frozen`: false,
		`J.ok && gather_by_host("a.rc").m2 == 1`:           false,
		`len(groupBy(J.items, .name).other) == 0`:          true,
	} {
		when = strings.NewReplacer("JSON", "JSON", "J", "fromJSON(steps.a.stdout)").Replace(when)
		report := runSteps(t, answerOf(`{"ok": true, "none": null, "items": [{"name": "x"}]}`), echo+"\nwhen: '"+when+"'")
		require.NoError(t, report.Err, when)
		assert.Equal(t, holds, report.Steps["m1"][1].Status == engine.StatusOK, when)
	}
}

func TestCommandsAndChangesGetNoTextOfASkippedStep(t *testing.T) {
	for _, step := range []string{
		"action: run-command\nwith: {argv: [echo, 'a/${trim(steps.a.stdout)}'], read_only: true}",
		"action: run-command\nwith: {argv: [echo], stdin: '${steps.a.stdout}'}",
		"action: run-command\nwith: {argv: [echo], env: ['A=${steps.a.stdout}']}",
		"action: run-command\nwith: {argv: [echo], undo: [rm, 'a/${steps.a.stdout}']}",
		"action: write-file\nwith: {dest: /made, text: '${steps.a.stdout}'}",
		"action: http-request\nwith: {method: GET, url: 'http://127.0.0.1:0/${steps.a.stdout}'}",
		"action: http-request\nwith: {url: 'http://127.0.0.1:0/', body: {id: '${steps.a.stdout}'}}",
	} {
		report := runSteps(t, echo+"\nwhen: 'false'", step)
		assert.ErrorContains(t, report.Err, "steps.a.stdout has no value, because the step a was skipped", step)
	}
	report := runSteps(t, echo+"\nwhen: 'false'", "action: assert\nwith: {that: '${steps.a.stdout == \"\"}', warning: '<${steps.a.stdout}>'}")
	assert.Equal(t, []string{"<>"}, report.Steps["m1"][1].Warnings, "a step that only judges may get it")
}
