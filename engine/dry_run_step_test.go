package engine_test

import (
	"context"
	"strings"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// frozen fails the test when it is changed.
type frozen struct {
	machine
	t *testing.T
}

func (f *frozen) Exec(_ context.Context, c engine.Command) (engine.Output, error) {
	f.t.Errorf("a plan ran %s", c)
	return engine.Output{}, nil
}

func (f *frozen) WriteFile(_ context.Context, path string, _ []byte, _ engine.FileOptions) error {
	f.t.Errorf("a plan wrote %s", path)
	return nil
}

func (f *frozen) Install(_ context.Context, _, path string, _ engine.FileOptions) error {
	f.t.Errorf("a plan installed %s", path)
	return nil
}

func (f *frozen) ReadSecret(_ context.Context, path string) ([]byte, error) {
	f.t.Errorf("a plan read the secret %s", path)
	return nil, nil
}

func (w *world) plan(t *testing.T, plays string) *engine.Report {
	t.Helper()
	c := compiler(t, plays)
	c.Run.Plan = true
	p, err := c.Compile()
	require.NoError(t, err)
	r := w.runner()
	r.Dial = func(_ context.Context, name string) (engine.Machine, error) {
		return &frozen{machine{w: w, name: name}, t}, nil
	}
	return r.Run(context.Background(), p, engine.Origin{})
}

func statuses(rep *engine.Report, host string) []string {
	var list []string
	for _, s := range rep.Steps[host] {
		text := s.ID + " " + string(s.Status)
		if s.Reason != "" {
			text += ": " + s.Reason
		}
		list = append(list, text)
	}
	return list
}

func TestPlanChangesNothing(t *testing.T) {
	w := newWorld()
	w.keys["m1/b"], w.keys["m1/bad"] = "done", "bad"
	rep := w.plan(t, one(`  - {id: first, action: look}
  - {id: a, action: put, with: {key: a, path: /etc/a}}
  - {id: b, action: put, with: {key: b}}
  - {id: off, action: put, when: steps.first.count > 0, with: {key: c}}
  - {id: cond, action: put, when: steps.a.changed, with: {key: c}}
  - {id: chained, action: put, when: steps.cond.changed, with: {key: c}}
  - {id: computed, action: put, when: 'any(["a"], steps[#].changed)', with: {key: c}}
  - {id: arg, action: put, with: {key: c, value: "${steps.a.have}"}}
  - {id: far, action: put, when: hosts.m1.steps.a.changed, with: {key: c}}
  - {id: reads, action: look, with: {reads: /etc/a}}
  - {id: writes, action: put, with: {key: b, reads: /etc/a}}
  - {id: rests, action: put, with: {key: b, reads: /etc/b}}
  - {id: fails, action: look, with: {key: bad}}
  - {id: fine, action: look}
`))
	require.NoError(t, rep.Err)
	require.Equal(t, engine.OutcomeOK, rep.Outcome)
	require.Equal(t, []string{
		"first ok", "a planned", "b ok", "off skipped: condition is false: steps.first.count > 0",
		"cond pending: its condition depends on step a", "chained pending: its condition depends on step cond",
		"computed pending: its condition depends on step a", "arg pending: its arguments depend on step a",
		"far pending: its condition depends on step m1/a",
		"reads pending: checked after step a", "writes planned", "rests ok", "fails pending: checked after the changes; now: it is bad", "fine ok",
	}, statuses(rep, "m1"))
	require.Empty(t, rep.Left)
	for _, e := range w.events {
		require.NotContains(t, []engine.Kind{engine.StepIntent, engine.StepChanged, engine.StepReverted, engine.FileWritten}, e.Kind)
	}
	require.True(t, w.events[0].Origin.Plan)
}

func TestPlanKnowsAStableOutputOfAPendingStep(t *testing.T) {
	rep := newWorld().plan(t, one(`  - {id: a, action: put, with: {key: a, path: /etc/a}}
  - {id: reads, action: look, with: {reads: /etc/a}}
  - {id: stable, action: put, with: {key: b, value: "x${steps.reads.text}"}}
  - {id: other, action: put, with: {key: c, value: "${steps.reads.text + steps.reads.have}"}}
  - {id: status, action: put, with: {key: d, value: "${steps.reads.text + steps.reads.status}"}}
`))
	require.NoError(t, rep.Err)
	require.Equal(t, []string{
		"a planned", "reads pending: checked after step a", "stable planned",
		"other pending: its arguments depend on step reads", "status pending: its arguments depend on step reads",
	}, statuses(rep, "m1"))
}

func TestPlanDefersFixableAssertions(t *testing.T) {
	w := newWorld()
	w.keys["m1/bad"] = "bad"
	rep := w.plan(t, one("  - {id: x, action: look, with: {key: bad}}\n  - {id: y, action: look}\n"))
	require.EqualError(t, rep.Err, "m1: x: it is bad")
	require.Equal(t, engine.OutcomeUnchanged, rep.Outcome)

	// A change without a file, such as a restart, still counts as a change.
	rep = w.plan(t, one("  - {id: a, action: follow, with: {key: f, of: bad}}\n  - {id: x, action: look, with: {key: bad}}\n"))
	require.NoError(t, rep.Err)
	require.Equal(t, []string{"a planned", "x pending: checked after the changes; now: it is bad"}, statuses(rep, "m1"))
}

func TestPlanRunsFinallyAndAllBatches(t *testing.T) {
	w := newWorld()
	rep := w.plan(t, "plays:\n- {name: p, hosts: all, serial: 1, steps: [{id: a, action: set, with: {key: a}}], finally: [{id: z, action: set, with: {key: z}}]}\n")
	require.NoError(t, rep.Err)
	for _, host := range []string{"m1", "m2", "m3"} {
		require.Equal(t, "a planned z planned", strings.Join(statuses(rep, host), " "))
	}
}

// An error that no skipped change can resolve fails the plan, because the run would
// fail too.
func TestPlanFailsOnCertainErrors(t *testing.T) {
	const certain = "  - {id: x, action: look, with: {key: bad}}\n"
	for name, c := range map[string]struct{ before, want string }{
		"after a change of a file that it does not read": {"  - {id: a, action: put, with: {key: a, path: /etc/a}}\n", "m1: x: it is bad"},
		"after a question that is not answered yet": {`  - {id: a, action: put, with: {key: a, path: /etc/a}}
  - {id: q, action: look, when: steps.a.changed}
`, "m1: x: it is bad"},
		"after a restart": {"  - {id: a, action: put, with: {key: a}}\n", ""},
		"after a step that may change anything": {`  - {id: a, action: put, with: {key: a, path: /etc/a}}
  - {id: q, action: put, when: steps.a.changed, with: {key: q, path: /etc/q}}
`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.keys["m1/bad"] = "bad"
			rep := w.plan(t, one(c.before+certain))
			if c.want == "" {
				require.NoError(t, rep.Err)
				return
			}
			require.EqualError(t, rep.Err, c.want)
			require.Equal(t, engine.OutcomeUnchanged, rep.Outcome)
		})
	}
}

// TestPlanDefersFailedCommands: a command may need a file that an earlier step would write.
func TestPlanDefersFailedCommands(t *testing.T) {
	const runs = "  - {id: x, action: look, with: {key: x}}\n"
	w := newWorld()
	w.fail["m1 get x"] = -1
	rep := w.plan(t, one("  - {id: a, action: put, with: {key: a, path: /etc/a}}\n"+runs))
	require.NoError(t, rep.Err)
	require.Equal(t, engine.StatusPending, rep.Steps["m1"][1].Status)
	require.ErrorContains(t, w.plan(t, one(runs)).Err, "m1: x: ", "there is no such step")
}

// TestPlanAfterACommand: a command may change what a later step checks.
func TestPlanAfterACommand(t *testing.T) {
	w := newWorld()
	w.keys["m1/b"] = "done"
	rep := w.plan(t, one(`  - {id: before, action: put, with: {key: b}}
  - {id: asks, action: command, with: {key: q, asks: true}}
  - {id: c, action: command, with: {key: c}}
  - {id: b, action: put, with: {key: b}}
  - {id: uses, action: put, when: steps.b.changed, with: {key: b}}
`))
	require.NoError(t, rep.Err)
	require.Equal(t, []string{"before ok", "asks pending: not run, because a document names the program: q", "c planned",
		"b pending: checked after step c, which may change anything; now there is nothing to do",
		"uses pending: its condition depends on step b"}, statuses(rep, "m1"))
}

// TestPlanOfControllerFile: one host provides a file that another host needs.
func TestPlanOfControllerFile(t *testing.T) {
	const plays = `plays:
- {name: give, hosts: m1, steps: [{id: give, action: give, with: {file: /tmp/x}}]}
- {name: take, hosts: m2, steps: [{id: other, action: take, with: {file: /tmp/y}}, {id: take, action: take, with: {file: /tmp/x}}]}
`
	w := newWorld()
	rep := w.plan(t, plays)
	require.NoError(t, rep.Err)
	require.Equal(t, []string{"other ok", "take pending: checked after step m1/give"}, statuses(rep, "m2"))
	rep = w.plan(t, strings.Replace(plays, "file: /tmp/x}}]}\n- {name: take", "file: /tmp/z}}]}\n- {name: take", 1))
	require.EqualError(t, rep.Err, "m2: take: no /tmp/x on the controller", "nobody gives it")
}
