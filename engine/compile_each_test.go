package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

const eachPlays = `vars: {units: [a, b]}
plays:
- name: p
  hosts: [m1, m2]
  steps:
  - {id: put, name: Put it, action: put, each: "${vars.units}", when: item != host.name, with: {key: "${item}"}}
  - {id: after, action: put, when: steps.put.changed, with: {key: after, value: "${join(steps.put.have, '+')}"}}
`

// eachCompiler compiles plays for m1, and for m2 with other units.
func eachCompiler(t *testing.T, plays, units string) engine.Compiler {
	t.Helper()
	c := compiler(t, plays)
	inv, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte("version: 1\nhosts: {m1: , m2: {vars: {units: " + units + "}}}\n")})
	require.NoError(t, err)
	c.Inventory = inv
	return c
}

func (w *world) runs(t *testing.T, c engine.Compiler) *engine.Report {
	t.Helper()
	plan, err := c.Compile()
	require.NoError(t, err)
	return w.runner().Run(t.Context(), plan, engine.Origin{})
}

// TestEach runs a step for each item of a list that differs between hosts. Later steps see it as
// one step, with a list of outputs.
func TestEach(t *testing.T) {
	w := newWorld()
	w.keys["m1/a"] = "done"
	rep := w.runs(t, eachCompiler(t, eachPlays, "[m2, c, d]"))
	require.NoError(t, rep.Err)
	require.Empty(t, rep.Left)
	require.Equal(t, map[string]string{"m1/a": "done", "m1/b": "done", "m1/after": "done+done", "m2/c": "done", "m2/d": "done", "m2/after": "done+done"}, w.keys)
	require.Equal(t, "put (a):started put (a):ok put (b):started put (b):intent put (b):changed after:started after:intent after:changed", w.story("m1"))
	require.Equal(t, "put (m2):started put (m2):skipped put (c):started put (c):intent put (c):changed put (d):started put (d):intent put (d):changed after:started after:intent after:changed", w.story("m2"))
	require.Equal(t, "Put it (b)", rep.Steps["m1"][1].Name)

	// In a plan, what depends on one of the items is pending.
	c := eachCompiler(t, eachPlays, "[]")
	c.Run.Plan = true
	w = newWorld()
	w.keys["m1/a"] = "done"
	rep = w.runs(t, c)
	require.NoError(t, rep.Err)
	require.Equal(t, "its condition depends on step put", rep.Steps["m1"][2].Reason)
	require.Equal(t, "put", rep.Steps["m2"][0].ID)
	require.Equal(t, "disabled: each has no items", rep.Steps["m2"][0].Reason)
	require.Equal(t, "condition is false: steps.put.changed", rep.Steps["m2"][1].Reason)
}

// TestEachFails: the items after a failed one are left, and those before it are reverted.
func TestEachFails(t *testing.T) {
	const plays = `plays:
- name: p
  hosts: m1
  steps:
  - {id: put, action: put, each: [a, b, c], with: {key: "${item}"}, retry: {attempts: 2, until: steps.put.have == "done"}}
  finally:
  - {id: end, action: command, each: [x, y], with: {key: "${item} ${steps.put.failed} ${steps.put.reverted}"}}
`
	w := newWorld()
	w.fail["m1 set b"] = 2
	rep := w.run(t, plays)
	require.EqualError(t, rep.Err, "m1: put (b): set b done: exit status 1: broken")
	require.Equal(t, []string{"m1/put (a)", "m1/put (b)", "m1/put (c)"}, rep.Left)
	require.Equal(t, "m1 set a, m1 set b, m1 set b, m1 undo b, m1 undo a, m1 say x true true, m1 say y true true", w.did())
}

// TestEachResumed: a resumed run does not repeat the command for the items that are done.
func TestEachResumed(t *testing.T) {
	const plays = `plays:
- name: p
  hosts: m1
  on_failure: stop
  steps:
  - {id: say, action: command, each: [a, b, c], with: {key: "${item}"}}
  - {id: put, action: put, when: steps.say.changed, with: {key: "${len(steps.say.have)}"}}
`
	w := newWorld()
	w.fail["m1 say b"] = 1
	require.Equal(t, []string{"m1/say (b)", "m1/say (c)", "m1/put"}, w.run(t, plays).Left)
	require.NoError(t, w.again(t, plays, &engine.Past{}).Err)
	require.Equal(t, "m1 say b, m1 say c, m1 set 3", w.did())
}

// An earlier release has logged the item in the ID of its step, because it has found no password there.
func TestResumeFindsAnItemThatNowHasANumber(t *testing.T) {
	const plays = `plays:
- name: p
  hosts: m1
  on_failure: stop
  steps:
  - {id: say, action: command, each: [{name: a, key: a}, {name: "lftp -u ops,Plum7", key: b}, {key: c}], with: {key: "${item.key}"}}
`
	w := newWorld()
	w.fail["m1 say c"] = 1
	require.Error(t, w.run(t, plays).Err)
	require.Contains(t, w.story("m1"), "say (item 2):changed")
	for i := range w.events {
		if w.events[i].Step == "say (item 2)" {
			w.events[i].Step = "say (lftp -u ops,Plum7)"
		}
	}
	past := &engine.Past{}
	require.NoError(t, w.again(t, plays, past).Err)
	require.Equal(t, "m1 say c", w.did())
}

// TestEachWithMappings: a key that only some items have can be used with a default.
func TestEachWithMappings(t *testing.T) {
	w := newWorld()
	rep := w.run(t, one(`  - {id: put, action: put, each: [{name: x, key: a, value: 1}, {key: b}], with: {key: "${item.key}", value: "${item.value ?? 'none'}"}}
`))
	require.NoError(t, rep.Err)
	require.Equal(t, map[string]string{"m1/a": "1", "m1/b": "none"}, w.keys)
	require.Equal(t, "put (x):started put (x):intent put (x):changed put (item 2):started put (item 2):intent put (item 2):changed", w.story("m1"))
}

// TestEachInOverlays changes the items, and disables the step, which is then reported once.
func TestEachInOverlays(t *testing.T) {
	for steps, want := range map[string]string{
		"{id: put, each: [c]}":                              "m1 set c",
		"{id: put, each: null, when: null, with: {key: d}}": "m1 set d",
		"{id: put, off: not here}":                          "",
	} {
		c := compiler(t, one("  - {id: put, action: put, each: [a, b], when: item != 'x', with: {key: '${item}'}}\n"))
		c.Overlays = []*schema.Overlay{overlay(t, "steps: ["+steps+"]")}
		w := newWorld()
		rep := w.runs(t, c)
		require.NoError(t, rep.Err)
		require.Equal(t, want, w.did())
		require.Len(t, rep.Steps["m1"], 1)
	}
}

// TestEachWithLimit: a check that needs all hosts asks the excluded ones for each item.
func TestEachWithLimit(t *testing.T) {
	c := eachCompiler(t, `vars: {units: [a]}
plays:
- {name: p, hosts: all, steps: [{id: ask, action: look, each: "${vars.units}", with: {key: "${item}"}}]}
- {name: q, hosts: all, steps: [{id: put, action: put, with: {key: "${join(map(values(hosts), join(.steps.ask.have)))}"}}]}
`, "[b, c]")
	c.Limit = schema.Hosts{{Value: "m1"}}
	w := newWorld()
	w.keys["m1/a"], w.keys["m2/b"], w.keys["m2/c"] = "1", "2", "3"
	require.NoError(t, w.runs(t, c).Err)
	require.Equal(t, "m1 set 123", w.did())
}

func TestBrokenEach(t *testing.T) {
	step := func(each, rest string) string {
		return "  - {id: a, action: put, each: " + each + ", with: {key: '" + rest + "'}}\n"
	}
	wrong(t, step("'${¦steps.x.have}'", "k"), `each: "steps.x.have" is only known during the run; each can depend on vars, host, groups and run; list every possible item and choose with when, as in item in steps.ID.OUTPUT, or loop in the script of one run-command`)
	wrong(t, step("'${vars.¦nope}'", "k"), `no variable "nope" (known: own)`)
	wrong(t, step("¦'${nil}'", "k"), "want a list, not empty")
	wrong(t, step("[a, ¦a]", "k"), `each: two items have the name "a"`)
	wrong(t, step("[a, ¦null]", "k"), "each: an item is empty")
	wrong(t, step("¦'${map(1..1001, #)}'", "k"), "each has 1001 items; the limit is 1000")
	wrong(t, step("[{src: a}, {src: b}]", "${item.¦scr}"), `item has no field "scr"; did you mean "src"?`)
	wrong(t, step("[]", "${item} ${vars.¦nope}"), `no variable "nope" (known: own)`)
	wrong(t, "  - {id: a, action: put, with: {key: '${¦item}'}}\n", `expression "item": unknown name "item"; only a step with each has it`)
	wrong(t, step("[a]", "a")+"  - {id: b, action: put, when: steps.a.have ¦== 'x', with: {key: b}}\n", `expression "steps.a.have == 'x'": invalid operation: == (mismatched types []interface {} and string)`)

	_, err := secretCompiler(t, one(step("'${[vars.token]}'", "k"))).Compile()
	require.ErrorContains(t, err, "each: vars.token is secret, but the log names the items")

	c := compiler(t, "vars: {list: ['${vars.token}']}\n"+one(step("'${vars.list}'", "k"))) // the inventory's secrets are not open
	c.Inventory.Sealed = &schema.Source{Name: "secrets.age"}
	_, err = c.Compile()
	require.ErrorContains(t, err, "each: vars.list is secret, but the log names the items")
}

// TestEachIsBounded: steps for many items on many hosts must not take hours.
func TestEachIsBounded(t *testing.T) {
	t.Parallel()
	plays := "vars: {many: '${map(1..1000, #)}'}\nplays:\n- name: p\n  hosts: all\n  steps:\n" + each(300, "  - {id: s%d, action: put, each: '${vars.many}', with: {key: '${item}'}}\n")
	_, err := compiler(t, plays).Compile()
	require.ErrorContains(t, err, "evaluating the documents takes too long")
}

func each(n int, line string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, line, i)
	}
	return b.String()
}
