package engine_test

import (
	"context"
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

const oncePlays = `plays:
- name: p
  hosts: all
  serial: 2
  on_failure: isolate
  steps:
  - {id: a, action: put, once: true, when: host.name != "m1", with: {key: a}}
  - {id: b, action: put, when: steps.a.changed, with: {key: b, value: "${steps.a.have}"}}
- {name: q, hosts: m1, steps: [{id: z, action: put, with: {key: z, value: "${hosts.m3.steps.a.have}"}}]}
`

// TestOnce runs a step on the first host whose condition is true. All hosts see its result, also
// those of later batches.
func TestOnce(t *testing.T) {
	w := newWorld()
	rep := w.run(t, oncePlays)
	require.NoError(t, rep.Err)
	require.Empty(t, rep.Left)
	require.Equal(t, map[string]string{"m2/a": "done", "m1/b": "done", "m2/b": "done", "m3/b": "done", "m1/z": "done"}, w.keys)
	require.Equal(t, "it runs once, on m2", rep.Steps["m3"][0].Reason)

	rep = newWorld().plan(t, oncePlays)
	require.NoError(t, rep.Err)
	require.Equal(t, engine.StatusSkipped, rep.Steps["m1"][0].Status)
	require.Equal(t, engine.StatusPlanned, rep.Steps["m2"][0].Status)
	require.Equal(t, "it runs once, on m2", rep.Steps["m3"][0].Reason)
	require.Equal(t, "its condition depends on step a", rep.Steps["m3"][1].Reason)
}

// TestOnceAfterAFailure: if the step fails, the next host runs it. If its host fails later, it stays
// for the hosts that rely on it.
func TestOnceAfterAFailure(t *testing.T) {
	for fails, on := range map[string]string{"m2 set a": "m3", "m2 set b": "m2"} {
		w := newWorld()
		w.fail[fails] = 1
		rep := w.run(t, oncePlays)
		require.ErrorContains(t, rep.Err, "m2: ")
		require.Equal(t, "done", w.keys[on+"/a"], fails)
		require.NotEqual(t, w.keys["m2/a"], w.keys["m3/a"])

		require.NoError(t, w.again(t, oncePlays, &engine.Past{}).Err)
		require.Equal(t, "m2 set b", w.did(), "a resumed run knows it")
	}

	// With other policies the first failure ends the step everywhere.
	w := newWorld()
	w.fail["m1 set a"] = -1
	w.run(t, "plays: [{name: p, hosts: all, steps: [{id: a, action: put, once: true, with: {key: a}}]}]\n")
	require.Equal(t, "m1 set a, m1 undo a", w.did())
}

func TestOnceIsNotForFinally(t *testing.T) {
	_, err := compiler(t, one("  - {id: a, action: look}\n  finally:\n  - {id: c, action: look, once: true}\n")).Compile()
	require.ErrorContains(t, err, `book.yaml:9:10: step "c": once is not possible in finally`)
}

// TestOnceWithLimit: excluded hosts are not asked for a result that one host gives.
func TestOnceWithLimit(t *testing.T) {
	w := newWorld()
	c := compiler(t, "plays: [{name: p, hosts: all, steps: [{id: a, action: look, once: true}, {id: b, action: look, when: 'all(values(hosts), .steps.a.status == \"ok\")'}]}]\n")
	c.Limit = schema.Hosts{{Value: "m2"}}
	plan, err := c.Compile()
	require.NoError(t, err)
	rep := w.runner().Run(context.Background(), plan, engine.Origin{})
	require.NoError(t, rep.Err)
	require.Equal(t, []string{"m2 get look", "m2 get look"}, w.log)
}
