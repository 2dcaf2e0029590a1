package engine_test

import (
	"os"
	"path/filepath"
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// including compiles plays that include a list of steps from drain.yaml.
func including(t *testing.T, plays, steps string) engine.Compiler {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"book.yaml": "version: 1\nname: test\n" + plays, "drain.yaml": "version: 1\nsteps:\n" + steps} {
		require.NoError(t, os.WriteFile(filepath.Clean(name), []byte(text), 0o600))
	}
	src, err := schema.ReadSource("book.yaml")
	require.NoError(t, err)
	c := compiler(t, one("  - {id: x, action: look}\n"))
	c.Playbook, err = schema.ParsePlaybook(src)
	require.NoError(t, err)
	return c
}

const twoPlays = `plays:
- {name: p, hosts: m1, vars: {k: a}, steps: [{include: drain.yaml}]}
- {name: q, hosts: m1, vars: {k: b}, steps: [{include: drain.yaml, as: again}], finally: [{id: end, action: put, when: steps.again_drain.changed && steps.drain.changed, with: {key: end}}]}
`

// TestIncludedSteps includes the same steps in two plays. In both, their expressions mean the
// steps of that play.
func TestIncludedSteps(t *testing.T) {
	c := including(t, twoPlays, `
  - {id: drain, action: put, with: {key: "${vars.k}"}}
  - {id: wait, action: put, when: 'steps?.drain.changed && any(values(hosts), .steps.drain.changed)', with: {key: "${vars.k}2", value: "${steps.drain.have}|${hosts.m1.steps['drain'].status}"}, retry: {attempts: 1, until: steps.wait.changed}}
`)
	c.Overlays = []*schema.Overlay{overlay(t, "steps: [{id: again_wait, with: {value: '${steps.drain.have}, ${steps.again_drain.have}'}}]")}
	plan, err := c.Compile()
	require.NoError(t, err)
	require.Contains(t, plan.Documents, "drain.yaml")
	w := newWorld()
	w.keys["m1/b"] = "old"
	rep := w.runner().Run(t.Context(), plan, engine.Origin{})
	require.NoError(t, rep.Err)
	require.Equal(t, "m1 set a, m1 set a2, m1 set b, m1 set b2, m1 set end", w.did())
	require.Equal(t, "done|changed", w.keys["m1/a2"])
	require.Equal(t, "done, done", w.keys["m1/b2"], "an overlay names steps as the playbook does")

	w = newWorld()
	w.fail["m1 set b2"] = -1
	w.runner().Run(t.Context(), plan, engine.Origin{})
	require.Equal(t, "m1 set a, m1 set a2, m1 set b, m1 set b2, m1 undo b2, m1 undo b, m1 set end", w.did(), "only its own play is rolled back")
}

func TestWrongExpressionsInIncludedSteps(t *testing.T) {
	c := including(t, twoPlays, "  - {id: drain, action: put, when: steps.wiat.changed, with: {key: '${vars.k}'}}\n  - {id: wait, action: look, when: steps.drain.changd}\n")
	_, err := c.Compile()
	require.Equal(t, []string{
		`drain.yaml:3:42 no step "wiat"`, `drain.yaml:4:48 step "drain" has no output "changd"; did you mean "changed"?`,
		`drain.yaml:3:42 no step "wiat"; did you mean "wait"?`, `drain.yaml:4:48 step "again_drain" has no output "changd"; did you mean "changed"?`,
	}, complaints(t, err))
	require.ErrorContains(t, err, "(included at book.yaml:5:56)")
}
