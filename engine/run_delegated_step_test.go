package engine_test

import (
	"context"
	"strings"
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const elsewherePlays = `plays:
- name: p
  hosts: [m1, m2]
  serial: 1
  steps:
  - {id: a, action: put, on: controller, with: {key: "${host.name}"}}
  - {id: b, action: put, on: m3, with: {key: "${host.name}", value: "${steps.a.have}"}}
  - {id: c, action: put, with: {key: c, value: "${hosts.m1.steps.b?.have ?? 'done'}"}}
`

// TestElsewhere runs steps on the controller and on another host. Their results belong to the host
// of the step.
func TestElsewhere(t *testing.T) {
	w := newWorld()
	w.hook["m3 set m1"] = func(context.Context) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		assert.Equal(t, "lock m1 lock m2 lock m3", strings.Join(w.lockLog, " "), "other runs may use the controller")
		assert.True(t, w.locks["m1"].Changed)
		assert.False(t, w.locks["m3"].Changed, "only m1 has something to finish")
		return nil
	}
	rep := w.run(t, elsewherePlays)
	require.NoError(t, rep.Err)
	require.Equal(t, map[string]string{"controller/m1": "done", "m3/m1": "done", "m1/c": "done", "controller/m2": "done", "m3/m2": "done", "m2/c": "done"}, w.keys)
	require.Equal(t, []string{"m1", "m2"}, rep.Order)
	require.Equal(t, "controller", rep.Steps["m1"][0].On)
	require.Empty(t, w.locks)
	require.Equal(t, 4, w.closed)
	for _, e := range w.events {
		if e.Kind == engine.CommandRun {
			require.Equal(t, map[string]string{"a": "controller", "b": "m3"}[e.Step], e.On)
			require.NotEqual(t, "m3", e.Host)
		}
	}
}

// TestElsewhereIsRevertedThere: a rollback undoes each step on the machine on which it ran, also that
// of a step whose failure is tolerated.
func TestElsewhereIsRevertedThere(t *testing.T) {
	w := newWorld()
	w.fail["m1 set c"] = -1
	rep := w.run(t, elsewherePlays)
	require.ErrorContains(t, rep.Err, "m1: c: ")
	require.Equal(t, "controller set m1, m3 set m1, m1 set c, m1 undo c, m3 undo m1, controller undo m1", w.did())
	require.Equal(t, engine.OutcomeReverted, rep.Outcome)

	w = newWorld()
	w.fail["m3 set m1"] = -1
	rep = w.run(t, strings.Replace(elsewherePlays, "on: m3", "on: m3, on_error: warn", 1))
	require.NoError(t, rep.Err)
	require.Contains(t, w.did(), "m3 set m1, m3 undo m1, controller set m2")
	require.Contains(t, rep.Hosts["m1"].Findings[0].What, "step b on m3 has failed: ")

	w = newWorld()
	w.fail["m1 set c"] = -1
	rep = w.run(t, "plays: [{name: p, hosts: m1, steps: [{id: a, action: command, on: m3, with: {key: a}}, {id: b, action: put, on: m2, with: {key: b}}, {id: c, action: put, with: {key: c}}]}]\n")
	require.ErrorContains(t, rep.Err, "the rollback could not undo a (command on m3)")
}

// TestElsewhereAfterACrash: a resumed run continues on the same machines.
func TestElsewhereAfterACrash(t *testing.T) {
	w := newWorld()
	w.fail["m1 set c"] = 1
	stop := strings.Replace(elsewherePlays, "serial: 1", "serial: 1\n  on_failure: stop", 1)
	require.Error(t, w.run(t, stop).Err)
	require.NoError(t, w.again(t, stop, &engine.Past{}).Err)
	require.Equal(t, "m1 set c, controller set m2, m3 set m2, m2 set c", w.did())
}

// TestElsewhereUnreachable: the run ends before it changes anything, unless it can do without the step.
func TestElsewhereUnreachable(t *testing.T) {
	w := newWorld()
	w.fail["m3 dial"], w.fail["m2 dial"] = -1, -1
	rep := w.run(t, elsewherePlays)
	require.EqualError(t, rep.Err, "m2: no route\nm3: step b runs there, but it cannot be reached: no route")
	require.Equal(t, engine.OutcomeUnchanged, rep.Outcome)
	require.Empty(t, w.log)
	require.Empty(t, w.lockLog)

	w = newWorld()
	w.fail["m3 dial"] = -1
	rep = w.run(t, strings.Replace(elsewherePlays, "on: m3", "on: m3, on_error: warn", 1))
	require.NoError(t, rep.Err)
	require.Equal(t, "step b on m3 has failed: cannot reach it: no route", rep.Hosts["m1"].Findings[0].What)

	w = newWorld()
	w.locks["m3"] = actionFinding(true, false)
	rep = w.run(t, elsewherePlays)
	require.ErrorContains(t, rep.Err, "m3: locked by ann@ctl")
	require.True(t, engine.IsLocked(rep.Err))
	require.Empty(t, w.log)
}

// TestElsewhereWithoutItsLock: without the lock of the other machine, or of the host for which the
// step runs, nothing more is changed there.
func TestElsewhereWithoutItsLock(t *testing.T) {
	for _, gone := range []string{"m1", "m3"} {
		w := newWorld()
		w.hook["controller set m1"] = func(context.Context) error {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.gone[gone] = true
			return nil
		}
		rep := w.run(t, elsewherePlays)
		require.ErrorContains(t, rep.Err, "m1: b on m3: the lock of the host was lost")
		require.Equal(t, gone, w.kind(engine.LockLost)[0].Host)
		require.NotContains(t, w.log, "m3 set m1")
	}
}

// TestElsewhereWithLimit: --limit selects the hosts for which steps run, not where they do.
func TestElsewhereWithLimit(t *testing.T) {
	w := newWorld()
	c := compiler(t, elsewherePlays+"- {name: q, hosts: all, steps: [{id: look, action: look}, {id: all, action: look, when: 'all(values(hosts), .steps.look.status == \"ok\")'}]}\n")
	c.Limit = schema.Hosts{{Value: "m1"}}
	plan, err := c.Compile()
	require.NoError(t, err)
	rep := w.runner().Run(t.Context(), plan, engine.Origin{})
	require.NoError(t, rep.Err)
	require.Equal(t, "controller set m1, m3 set m1, m1 set c", w.did())
	require.Equal(t, 4, w.closed)
	require.Empty(t, w.locks)
}

// TestElsewhereInAPlan: files that would change on the host do not matter on the other machine.
func TestElsewhereInAPlan(t *testing.T) {
	w := newWorld()
	rep := w.plan(t, `plays: [{name: p, hosts: m1, steps: [{id: a, action: set, with: {key: a, path: /f}}, {id: b, action: look, with: {reads: /f}}, {id: c, action: look, on: m2, with: {reads: /f}}]}]`+"\n")
	require.NoError(t, rep.Err)
	require.Equal(t, []string{"a planned", "b pending: checked after step a", "c ok"}, statuses(rep, "m1"))
}

func TestElsewhereErrors(t *testing.T) {
	for step, want := range map[string]string{
		"put, on: m4":              `book.yaml:7:30: on: no host "m4" in inventory hosts.yaml; did you mean`,
		"put, on: controler":       `did you mean "controller"?`,
		"put, on: masters":         `book.yaml:7:30: on: "masters" is a group; name one host`,
		"put, on: '${host.name}x'": `on: no host "m1x" in inventory hosts.yaml`,
		"set, on: m2":              `book.yaml:7:30: on: only command, follow, look, put can run on another machine, not set`,
	} {
		_, err := compiler(t, one("  - {id: a, action: "+step+", with: {key: a}}\n")).Compile()
		require.ErrorContains(t, err, want)
	}
	c := compiler(t, one("  - {id: a, action: look, on: controller}\n"))
	c.Inventory.Groups["controller"] = schema.Group{}
	_, err := c.Compile()
	require.NoError(t, err)
	c.Inventory.Hosts["controller"] = schema.Host{}
	_, err = c.Compile()
	require.ErrorContains(t, err, `on: "controller" is this machine, but the inventory has a host of that name, too; rename the host`)
}

// TestElsewhereGetsTheSecret: the machine that gets a secret is the one on which the step runs.
func TestElsewhereGetsTheSecret(t *testing.T) {
	c := secretCompiler(t, "plays: [{name: p, hosts: m1, steps: [{id: a, action: tell, on: m3, with: {text: '${vars.token}'}}, {id: b, action: tell, on: controller, with: {text: '${vars.token}'}}]}]\n")
	plan, err := c.Compile()
	require.NoError(t, err)
	require.False(t, plan.Hosts["m1"].GetsSecret)
	require.True(t, plan.Hosts["m3"].GetsSecret)
	require.NotContains(t, plan.Hosts, "controller")
}
