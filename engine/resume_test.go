package engine_test

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// past folds the events of a world as a log gives them back.
func (w *world) past(t *testing.T, p *engine.Past) engine.Past {
	t.Helper()
	for _, e := range w.events {
		line, err := json.Marshal(e)
		require.NoError(t, err)
		var back engine.Event
		require.NoError(t, json.Unmarshal(line, &back))
		p.Add(back)
	}
	w.events, w.log = nil, nil
	return *p
}

// again goes on with what the world's runs have left.
func (w *world) again(t *testing.T, plays string, p *engine.Past) *engine.Report {
	t.Helper()
	before := w.past(t, p)
	return w.runner().Run(context.Background(), compile(t, plays).Remaining(before), engine.Origin{})
}

// TestStoppedHostsAreResumed: a host is not finished if the play ended early, even
// if all its steps so far succeeded.
func TestStoppedHostsAreResumed(t *testing.T) {
	const plays = "plays:\n- {name: p, hosts: [m1, m2], on_failure: stop, steps: [{id: one, action: put, with: {key: a}}, {id: two, action: put, when: steps.one.changed, with: {key: b}}]}\n"
	w := newWorld()
	w.fail["m1 set a"] = 1
	rep := w.run(t, plays)
	require.Equal(t, engine.OutcomePartial, rep.Outcome)
	require.Equal(t, engine.OutcomeStopped, rep.Hosts["m2"].Outcome)
	require.Equal(t, []string{"m1/one", "m1/two", "m2/two"}, rep.Left)

	rep = w.again(t, plays, &engine.Past{})
	require.NoError(t, rep.Err)
	require.ElementsMatch(t, []string{"m1 set a", "m1 set b", "m2 set b"}, changes(w), "what had changed on m2 still counts as changed")
}

// TestResumedAgainAndAgain: until a play has finished, what was changed first still counts as
// changed, and its command does not run again.
func TestResumedAgainAndAgain(t *testing.T) {
	const plays = `plays:
- name: p
  hosts: m1
  on_failure: stop
  steps:
  - {id: a, action: put, with: {key: a}}
  - {id: say, action: command, with: {key: say}}
  - {id: b, action: put, with: {key: b}}
  - {id: c, action: put, when: steps.a.changed && steps.say.changed, with: {key: c}}
`
	w, past := newWorld(), &engine.Past{}
	w.fail["m1 set b"] = 2
	require.Error(t, w.run(t, plays).Err)
	require.Error(t, w.again(t, plays, past).Err)
	w.fail["m1 get b"] = 1
	require.Error(t, w.again(t, plays, past).Err)
	require.NoError(t, w.again(t, plays, past).Err)
	require.Equal(t, "m1 set b, m1 set c", w.did())
}

func changes(w *world) []string {
	var list []string
	for _, e := range w.log {
		if e[3:6] == "set" {
			list = append(list, e)
		}
	}
	return list
}

// TestResultsAreRestored: later plays see the results of finished plays.
func TestResultsAreRestored(t *testing.T) {
	const plays = `plays:
- {name: p, hosts: m1, steps: [{id: one, action: put, with: {key: a, value: token}}, {id: read, action: look}]}
- {name: q, hosts: m2, steps: [{id: two, action: put, with: {key: b, value: "${hosts.m1.steps.one.have}/${(hosts.m1.steps.one.count + 1) % 4}/${hosts.m1.steps.read.have}"}}]}
`
	w := newWorld()
	w.keys["m1/look"] = "leader"
	w.fail["m2 set b"] = 1
	require.Error(t, w.run(t, plays).Err)
	rep := w.again(t, plays, &engine.Past{})
	require.NoError(t, rep.Err)
	require.Equal(t, "m2 set b", w.did())
	require.Equal(t, "token/2/leader", w.keys["m2/b"])
}

// printAction has an output that may be secret.
type printAction struct{ putAction }

type printed struct {
	Text string `expr:"text" secret:"true"`
}

func (a *printAction) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	res, err := a.putAction.Check(ctx, p)
	res.Outputs = printed{"hello"}
	return res, err
}

// TestSecretOutputsAreNotRestored: the log does not have them, and the error says what to do.
func TestSecretOutputsAreNotRestored(t *testing.T) {
	c := compiler(t, `plays:
- {name: p, hosts: m1, steps: [{id: one, action: print, with: {key: a}}]}
- {name: q, hosts: m2, steps: [{id: two, action: put, with: {key: b, value: "${hosts.m1.steps.one.text}"}}]}
`)
	c.Registry["print"] = engine.Spec{New: func(engine.Workspace) engine.Action { return &printAction{} }, Outputs: printed{}}
	plan, err := c.Compile()
	require.NoError(t, err)
	w := newWorld()
	w.fail["m2 set b"] = 1
	require.Error(t, w.runner().Run(t.Context(), plan, engine.Origin{}).Err)
	rep := w.runner().Run(t.Context(), plan.Remaining(w.past(t, &engine.Past{})), engine.Origin{})
	require.ErrorContains(t, rep.Err, "it needs text of step one on m1, which is not in the log, because it may be secret; to run that step again and continue with its new output: certbook resume run-1 --again m1/one")
}

// dueAction knows when a run will next have something to do.
type dueAction struct{ putAction }

var nextYear = time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC)

func (a *dueAction) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	res, err := a.putAction.Check(ctx, p)
	res.Due = nextYear
	return res, err
}

// TestDueIsRestored: the report says when the next run has something to do, also after an
// interrupted one.
func TestDueIsRestored(t *testing.T) {
	c := compiler(t, "plays:\n- {name: p, hosts: m1, steps: [{id: a, action: due, with: {key: a}}]}\n- {name: q, hosts: m1, steps: [{id: b, action: put, with: {key: b}}]}\n")
	c.Registry["due"] = engine.Spec{New: func(engine.Workspace) engine.Action { return &dueAction{} }}
	plan, err := c.Compile()
	require.NoError(t, err)
	w := newWorld()
	w.fail["m1 set b"] = 1
	rep := w.runner().Run(t.Context(), plan, engine.Origin{})
	require.Equal(t, nextYear, rep.Hosts["m1"].Due)
	rep = w.runner().Run(t.Context(), plan.Remaining(w.past(t, &engine.Past{})), engine.Origin{})
	require.Equal(t, "m1 set b", w.did())
	require.Equal(t, nextYear, rep.Hosts["m1"].Due)
}

// TestFinallyIsResumed does not repeat steps because a step in finally failed.
func TestFinallyIsResumed(t *testing.T) {
	const plays = "plays:\n- name: p\n  hosts: m1\n  steps: [{id: one, action: put, with: {key: a}}]\n  finally: [{id: two, action: set, with: {key: b}}]\n"
	w := newWorld()
	w.fail["m1 set b"] = 1
	rep := w.run(t, plays)
	require.Equal(t, engine.OutcomePartial, rep.Outcome)
	rep = w.again(t, plays, &engine.Past{})
	require.NoError(t, rep.Err)
	require.Equal(t, []string{"m1 get b", "m1 set b", "m1 get b"}, w.log)
}

// TestFinallySeesWhatFailed: a step in finally sees the failure even after a rollback,
// and does not make the host dirty.
func TestFinallySeesWhatFailed(t *testing.T) {
	w := newWorld()
	w.fail["m1 set b"] = -1
	rep := w.run(t, `plays:
- name: p
  hosts: m1
  steps: [{id: one, action: put, with: {key: a}}, {id: two, action: put, with: {key: b}}]
  finally:
  - {id: tell, action: set, when: run.failed && steps.two.failed && steps.two.reverted && steps.one.changed && steps.one.reverted, with: {key: told}}
`)
	require.Equal(t, "done", w.keys["m1/told"])
	require.Equal(t, engine.OutcomeReverted, rep.Outcome)

	w = newWorld()
	w.run(t, "plays:\n- name: p\n  hosts: m1\n  steps: [{id: one, action: look}]\n  finally: [{id: tell, action: set, when: run.failed, with: {key: told}}]\n")
	require.Empty(t, w.keys)
}

// TestWhatDidNotRunIsNotZero: a step without a result has a status and no outputs.
func TestWhatDidNotRunIsNotZero(t *testing.T) {
	const skipped = "  - {id: x, action: look, when: 'false'}\n"
	w := newWorld()
	rep := w.run(t, one(skipped+"  - {id: y, action: put, when: hosts.m3.steps.x.count == 0, with: {key: a}}\n"))
	require.ErrorContains(t, rep.Err, "step x has no outputs on m3: its status is not-run")
	require.Empty(t, w.did())

	rep = w.run(t, one(skipped+"  - {id: y, action: put, with: {key: a, value: '${hosts.m3.steps.x.have}'}}\n"))
	require.ErrorContains(t, rep.Err, "step x has no outputs on m3: its status is not-run")

	w = newWorld()
	rep = w.run(t, one(skipped+"  - {id: y, action: put, with: {key: a, value: \"${steps.x.have ?? steps.x.status}\"}}\n"))
	require.NoError(t, rep.Err)
	require.Equal(t, "skipped", w.keys["m1/a"])

	w = newWorld()
	w.fail["m2 dial"] = -1
	rep = w.run(t, `plays:
- {name: p, hosts: [m1, m2], on_failure: continue, steps: [{id: x, action: look}]}
- {name: q, hosts: m1, steps: [{id: y, action: put, with: {key: a, value: "${hosts.m2.steps.x.status} ${hosts.m3.steps.x.status} ${hosts.m1.steps.x.status}"}}]}
`)
	require.ErrorContains(t, rep.Err, "no route")
	require.Equal(t, "unreachable not-run ok", w.keys["m1/a"])
}

// TestOffOfWhatOthersUse: disabling such a step is an error before connecting to any
// host.
func TestOffOfWhatOthersUse(t *testing.T) {
	for use, want := range map[string]string{
		"steps.x.count > 0":        `3:22: step "x" is disabled, but other steps need its outputs: y; disable them as well`,
		"(steps.x.count ?? 0) > 0": "",
		"steps.x.count == nil":     "",
		"steps.x.skipped":          "",
	} {
		c := compiler(t, one("  - {id: x, action: look}\n  - {id: y, action: look, when: '"+use+"'}\n"))
		c.Overlays = append(c.Overlays, overlay(t, "steps: [{id: x, off: not here}]"))
		_, err := c.Compile()
		if want == "" {
			require.NoError(t, err, use)
		} else {
			require.ErrorContains(t, err, want)
		}
	}
}

// TestAfterAFailedRollback: a host whose rollback failed has not finished the play, and
// starts it again from the first step.
func TestAfterAFailedRollback(t *testing.T) {
	const plays = "plays:\n- {name: p, hosts: [m1, m2], steps: [{id: one, action: put, with: {key: a}}, {id: two, action: put, with: {key: b}}]}\n"
	w := newWorld()
	w.fail["m2 set b"], w.fail["m1 undo a"], w.fail["m1 undo b"] = 1, 1, 1
	require.Equal(t, engine.OutcomePartial, w.run(t, plays).Outcome)
	delete(w.keys, "m1/a") // the connection was lost after the file was restored
	rep := w.again(t, plays, &engine.Past{})
	require.NoError(t, rep.Err)
	require.Equal(t, "done", w.keys["m1/a"])
}

// TestInterruptedProofCountsAsChanged: the change was made, but the run ended before it was
// verified. The resumed run finds nothing to change, but the step still counts as
// changed for others.
func TestInterruptedProofCountsAsChanged(t *testing.T) {
	const plays = "plays:\n- {name: p, hosts: m1, on_failure: stop, steps: [{id: one, action: set, with: {key: a}}, {id: two, action: set, when: steps.one.changed, with: {key: b}}]}\n"
	w := newWorld()
	ctx, cancel := context.WithCancel(context.Background())
	w.hook["m1 get a"] = func(context.Context) error {
		if w.keys["m1/a"] != "" {
			cancel()
		}
		return nil
	}
	require.Equal(t, engine.OutcomeInterrupted, w.runner().Run(ctx, compile(t, plays), engine.Origin{}).Outcome)
	rep := w.again(t, plays, &engine.Past{})
	require.NoError(t, rep.Err)
	require.Equal(t, []string{"m1 set b"}, changes(w))
}
