package engine_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/hashicorp/go-multierror"
	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

func overlay(t *testing.T, text string) *schema.Overlay {
	t.Helper()
	o, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: []byte("version: 1\nname: site\n" + text)})
	require.NoError(t, err)
	return o
}

// complaints returns the messages of an error as "line:column message" or, for other
// documents, "file:line:column message". Line 1 is the first line of plays.
func complaints(t *testing.T, err error) []string {
	t.Helper()
	require.Error(t, err)
	var all *multierror.Error
	require.ErrorAs(t, err, &all)
	var list []string
	for _, e := range all.Errors {
		var d *schema.Diagnostic
		require.ErrorAs(t, e, &d)
		place := d.Pos.String()
		if d.Pos.Source != nil && d.Pos.Source.Name == "book.yaml" {
			place = fmt.Sprintf("%d:%d", d.Pos.Line-2, d.Pos.Column)
		}
		list = append(list, place+" "+d.Message)
	}
	return list
}

// wrong compiles steps of a play on m1. The marks ¦ show where errors are expected, in
// order, and are removed from the document.
func wrong(t *testing.T, steps string, messages ...string) {
	t.Helper()
	wrongPlays(t, one("  - {id: x, action: look}\n"+steps), messages...)
}

func wrongPlays(t *testing.T, plays string, messages ...string) {
	t.Helper()
	var want []string
	line, column, text := 1, 1, ""
	for _, r := range plays {
		switch r {
		case '¦':
			require.Less(t, len(want), len(messages), "more marks than messages")
			want = append(want, fmt.Sprintf("%d:%d %s", line, column, messages[len(want)]))
			continue
		case '\n':
			line, column = line+1, 0
		}
		column++
		text += string(r)
	}
	require.Len(t, want, len(messages), "a mark for each message")
	_, err := compiler(t, text).Compile()
	require.Equal(t, want, complaints(t, err), text)
}

// TestMisspelledNames checks positions in the document, and the names that a step can use.
// The rest is tested in package language.
func TestMisspelledNames(t *testing.T) {
	const step = `no step "xx"; did you mean "x"?`
	wrong(t, "  - {id: a, action: look, when: steps.¦xx.count > 0}\n", step)
	wrong(t, "  - {id: a, action: look, when: 'steps.¦xx.count > 0'}\n", step)
	wrong(t, "  - {id: a, action: look, when: \"'ü' == \\\"\\u00e9\\\" && steps.¦xx.changed\"}\n", step)
	wrong(t, "  - id: a\n    action: look\n    when: |\n      1 > 0 &&\n        steps.¦xx.changed\n", step)
	wrong(t, "  - id: a\n    action: look\n    when: >-\n      1 > 0\n\n      && steps.¦xx.changed\n", step)
	wrong(t, "  - id: a\n    action: look\n    when: 1 > 0 &&\n      steps.¦xx.changed\n", step)
	wrong(t, "  - {id: a, action: look, with: {text: 'it''s ${steps.¦xx.have}'}}\n", step)
	wrong(t, "  - {id: a, action: look, with: {text: \"\\t${vars.¦nope} ${steps.¦xx.have}\"}}\n", `no variable "nope" (known: own)`, step)
	wrong(t, "  - id: a\n    action: look\n    with:\n      text: |\n        one\n          ${ steps.¦xx.have }\n", step)
	wrong(t, "  - {id: a, action: look, with: {names: ['a', 'ü ${steps.¦xx.have}']}}\n", step)
	wrong(t, "  - {id: a, action: look, retry: {until: steps.¦b.changed}}\n  - {id: b, action: look}\n", `step "b" has no result yet, because it runs later; use it in a step after that one`)
	wrong(t, "  - {id: a, action: look, when: steps.¦a.changed}\n", `step "a" has no result yet, because it runs later; use it in a step after that one`)
	wrong(t, "  - {id: a, action: look, when: hosts.¦m9.steps.x.changed}\n", `no host "m9"; did you mean "m1"?`)
	wrong(t, "  - {id: a, action: look, when: 'hosts[\"m2\"].steps.¦xx.changed'}\n", step[:strings.Index(step, ";")]+`; did you mean "x"?`)
	wrong(t, "  - {id: a, action: look, when: run.¦dri}\n", `run has no field "dri"; did you mean "dry"?`)
	wrong(t, "  - {id: a, action: look, when: 'host.¦nam == \"m1\"'}\n", `host has no field "nam"; did you mean "name"?`)
	wrong(t, "  - {id: a, action: look, when: '¦\"done\" != steps?.x?.status'}\n", `no step has the status "done" (known: ok, changed, skipped, failed, planned, pending, unreachable, not-run)`)
	wrong(t, "  - {id: a, action: look, when: 'any(values(hosts), .vars.¦onw == host.name)'}\n", `no variable "onw"; did you mean "own"?`)
}

func TestWrongTypes(t *testing.T) {
	wrong(t, "  - {id: a, action: look, when: ¦steps.x.count}\n", `expression "steps.x.count": expected bool, but got int`)
	wrong(t, "  - {id: a, action: look, when: '¦'}\n", `the expression is empty`)
	for field, want := range map[string]string{
		"before: ¦'${steps.x.count}'":  "before: want a duration, but the expression is a whole number",
		"names: ¦'${steps.x.count>0}'": "names: want a list, but the expression is true or false",
		"n: ¦'${steps.x.have}'":        "n: want a whole number, but the expression is text",
		"n: ¦'${steps.x.count}0'":      "n: want a whole number, but the expression is text",
		"flag: ¦'${steps.x.have}'":     "flag: want true or false, but the expression is text",
		"text: ¦'${steps.x.names}'":    "text: want text, but the expression is a list",
		"names: [¦'${steps.x.names}']": "names: want text, but the expression is a list",
		"before: ¦'${1 + 1}'":          `before: not a duration: "2" (write 90s, 5m, 12h, 30d or 2w)`,
		"mode: ¦'${\"fsat\"}'":         `mode: want one of fast, slow, not "fsat"; did you mean "fast"?`,
		"text: 'a ${¦host.groups} b'":  `"host.groups" is a list or mapping, which cannot be part of a text; use join or toJSON`,
		"text: 'a ¦${host.name'":       "${ without a closing }",
		"text: 'a ${¦}'":               "the expression is empty",
		"n: '${¦1 / [][2]}'":           "",
		"tetx: ¦b":                     `unknown argument "tetx"; did you mean "text"?`,
		"n: ¦2.5":                      `n: want a whole number, not "2.5"`,
		"flag: ¦steps.x.count > 0":     `flag: want true or false, not "steps.x.count > 0"; write an expression as ${...}`,
		"names: ¦{}":                   "names: want a list, not a mapping",
	} {
		if want == "" {
			continue
		}
		wrong(t, "  - {id: a, action: look, with: {"+field+"}}\n", want)
	}
	wrong(t, "  - {id: a, action: ¦put}\n", `missing argument "key": the key`)
	wrong(t, "  - {id: ¦a, action: look, with: {even: 3}}\n", `step "a": even is 3`)
	wrong(t, "  - {id: a, action: look, with: {even: 3, n: ¦x}}\n", `n: want a whole number, not "x"`)
	wrong(t, "  - {id: a, action: ¦loook}\n  - {id: b, action: ¦zzzzzz, when: steps.a.anything}\n", `unknown action "loook"; did you mean "look"?`, `unknown action "zzzzzz"; 'certbook actions' lists them`)
}

func TestAllMistakesAtOnce(t *testing.T) {
	wrongPlays(t, `vars:
  good: 1
  bad: "${vars.¦none}"
  ring: ¦"${vars.round}"
  round: "${vars.ring}"
  late: "${¦steps.a.have}"
  name: "${¦vars['x' + 'y']}"
plays:
- name: one
  hosts: [m1, ¦m8, "¦!m9"]
  steps:
  - {id: a, action: look, with: {text: "${vars.¦godo} ${vars.bad}", n: ¦many, typo: ¦1}, when: vars.bad == 1}
  - {id: b, action: ¦lok}
- name: two
  hosts: ¦zzz
  steps:
  - {id: c, action: put, when: steps.¦aa.changed, retry: {until: steps.c.¦hve == "x"}, with: {key: "${steps.b.what}", value: ¦[x]}}
`,
		`no variable "none" (known: bad, good, late, name, own, ring, round)`, `cyclic variables: ring -> round -> ring`,
		`a variable cannot use steps or hosts: "steps.a.have"; use the expression directly where you need the value`,
		`a variable can refer to another one only by name, as in vars.name: "vars['x' + 'y']"`,
		`no host or group "m8" in inventory hosts.yaml; did you mean "m1"?`, `no host or group "m9" in inventory hosts.yaml; did you mean "m1"?`,
		`no variable "godo"; did you mean "good"?`, `n: want a whole number, not "many"`,
		`unknown argument "typo" (known: key, reads, before, names, n, text, flag, mode, even)`,
		`unknown action "lok"; did you mean "look"?`, `no host or group "zzz" in inventory hosts.yaml; its groups: masters`,
		`no step "aa"; did you mean "a"?`, `step "c" has no output "hve"; did you mean "have"?`, `value: want text, not a list`)
}

func TestCyclesOfOne(t *testing.T) {
	wrongPlays(t, "vars: {a: ¦'x${vars.a}', b: '${vars.a}', c: '${vars.b}${vars.c2}', c2: 2}\nplays: [{name: p, hosts: m1, steps: [{id: s, action: look, with: {n: '${vars.b}', text: '${vars.c}'}}]}]\n",
		"cyclic variables: a -> a")
}

func TestUnknownSetAndLimit(t *testing.T) {
	c := compiler(t, "vars: {mine: 1}\n"+one("  - {id: a, action: look}\n"))
	src := &schema.Source{Name: "--set"}
	c.Set = map[string]schema.Value{"mien": {Node: &yaml.Node{Kind: yaml.ScalarNode, Value: "x", Line: 1, Column: 1}, Source: src}}
	c.Limit = schema.Hosts{{Value: "m7"}}
	_, err := c.Compile()
	require.ElementsMatch(t, []string{`--set:1:1 no variable "mien" in playbook "test"; did you mean "mine"?`, `- no host or group "m7" in inventory hosts.yaml; did you mean "m1"?`}, complaints(t, err))

	c.Set, c.Limit = nil, schema.Hosts{{Value: "m1"}, {Value: "!m1"}}
	_, err = c.Compile()
	require.Equal(t, []string{"- --limit m1,!m1 matches no host"}, complaints(t, err))
}

// TestMisspelledVariables are found wherever they are written.
func TestMisspelledVariables(t *testing.T) {
	c := compiler(t, "vars: {renew_before: 30d}\n"+one("  - {id: a, action: look, with: {before: '${vars.renew_before}'}}\n"))
	c.Overlays = append(c.Overlays, overlay(t, "vars: {renew_befor: 60d, region: x}"))
	_, err := c.Compile()
	require.Equal(t, []string{`site.yaml:3:21 variable "renew_befor" is not used; did you mean "renew_before"?`, `site.yaml:3:34 variable "region" is not used; remove it, or find the right name with 'certbook playbooks book.yaml --vars'`}, complaints(t, err))

	c.Overlays[len(c.Overlays)-1] = overlay(t, "vars: {renew_threshold: 60d}")
	_, err = c.Compile()
	require.ErrorContains(t, err, `variable "renew_threshold" is not used; did you mean "renew_before"?`)

	c = compiler(t, "vars: {renew_before: 30d}\n"+one("  - {id: a, action: look, when: vars.renew_befor == '60d'}\n"))
	c.Overlays = append(c.Overlays, overlay(t, "vars: {renew_befor: 60d}"))
	_, err = c.Compile()
	require.NoError(t, err, "somebody reads it")

	c = compiler(t, "vars: {restart_all: false}\n"+one("  - {id: a, action: look, with: {flag: '${vars.restart_all}'}}\n"))
	c.Overlays = append(c.Overlays, overlay(t, "vars: {restart_grace: 5s}"))
	c.Declared = func(name string) bool { return name == "restart_grace" }
	_, err = c.Compile()
	require.NoError(t, err, "it is another playbook's")

	c = compiler(t, one("  - {id: a, action: look}\n"))
	c.Overlays = append(c.Overlays, overlay(t, "vars: {url: x}\ninsert: [{after: other, steps: [{id: c, action: look, with: {text: '${vars.url}'}}], optional: true}]\n"))
	partly, err := c.Compile()
	require.NoError(t, err, "a step that was not inserted reads it")
	require.Subset(t, partly.Unused, []string{
		`site.yaml:4:18: no step "other" in playbook "test", so this optional change was not applied`,
		`site.yaml:3:13: variable "url" is not used in playbook "test"`,
	})

	c = compiler(t, "vars: {restart_all: false}\n"+one("  - {id: a, action: look, with: {flag: '${vars.restart_all}'}}\n"))
	inv, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte("version: 1\nvars: {region: eu}\nhosts: {m1: {vars: {restart_al: true}}}\n")})
	require.NoError(t, err)
	c.Inventory = inv
	_, err = c.Compile()
	require.Equal(t, []string{`hosts.yaml:3:33 variable "restart_al" is not used; did you mean "restart_all"?`}, complaints(t, err))
	delete(inv.Hosts["m1"].Vars, "restart_al")
	plan, err := c.Compile()
	require.NoError(t, err, "an overlay for another playbook may read it")
	require.Equal(t, []string{`hosts.yaml:2:16: variable "region" is not used in playbook "test"`}, plan.Unused)
}

// TestDeclaredVariables reports a value of the wrong type where it is written.
func TestDeclaredVariables(t *testing.T) {
	const vars = "vars:\n  span: {default: 30d, type: duration, about: how long}\n  users: []\n  all: false\n  most: 3\n  name: {type: text, about: whose}\n  any: \n"
	steps := one("  - {id: a, action: look, with: {text: '${vars.name}', n: '${vars.most}', names: '${vars.users}', before: '${vars.span}', flag: '${vars.all}'}}\n")
	c := compiler(t, vars+steps)
	_, err := c.Compile()
	require.Equal(t, []string{`12:48 no variable "name" for host "m1"`}, complaints(t, err), "it has no default")

	c.Overlays = []*schema.Overlay{overlay(t, "vars: {span: soon, users: {} , all: 1, most: many, name: [x], any: [x]}\n")}
	_, err = c.Compile()
	require.Equal(t, []string{
		`site.yaml:3:14 variable "span": not a duration: "soon" (write 90s, 5m, 12h, 30d or 2w)`, `site.yaml:3:27 variable "users": want a list, not a mapping`,
		`site.yaml:3:37 variable "all": want true or false, not "1"`, `site.yaml:3:46 variable "most": want a number, not "many"`,
		`site.yaml:3:58 variable "name": want text, not a list`}, complaints(t, err))

	c.Overlays = []*schema.Overlay{overlay(t, "vars: {span: 2w, users: [1.30], all: True, most: 5, name: 0644, any: 1}\n")}
	plan, err := c.Compile()
	require.NoError(t, err)
	require.Equal(t, map[string]any{"span": "2w", "users": []any{"1.30"}, "all": true, "most": 5, "name": "0644", "any": 1, "own": "g"}, plan.Hosts["m1"].Vars)
}

// TestTextThroughVariables checks that text arrives as written, regardless of how YAML
// interprets it.
func TestTextThroughVariables(t *testing.T) {
	for _, text := range []string{"0644", "1.30", "5e7", "12345678901234567890123", "9223372036854775808", "1_000", "0x1F", "+5", "-0", ".5", "1.0", "2026-01-02", "True", "yes", "12", "1.5", "false"} {
		w := newWorld()
		rep := w.run(t, "vars: {v: "+text+", l: ["+text+"], d: {default: {k: "+text+"}}}\n"+
			one("  - {id: a, action: look, with: {text: '${vars.v}', names: '${vars.l}'}}\n  - {id: b, action: look, with: {text: '${vars.l[0]}|${vars.d.k}'}}\n"))
		require.NoError(t, rep.Err)
		require.Equal(t, text, rep.Steps["m1"][0].Outputs.(seen).Text)
		require.Equal(t, text+"|"+text, rep.Steps["m1"][1].Outputs.(seen).Text)
	}
}

// TestCapitalTrue has variables that are used as booleans, and one that stays a text.
func TestCapitalTrue(t *testing.T) {
	rep := newWorld().run(t, "vars: {a: True, b: FALSE, c: True, d: True, status: True}\n"+
		one("  - {id: a, action: look, when: vars.a && not vars.b && vars.c == True, with: {text: '${vars.d ? vars.status : \"no\"}'}}\n"))
	require.NoError(t, rep.Err)
	require.Equal(t, "True", rep.Steps["m1"][0].Outputs.(seen).Text)
}

// TestIterationOverHosts visits the hosts in the order of their names.
func TestIterationOverHosts(t *testing.T) {
	w := newWorld()
	rep := w.run(t, "plays: [{name: p, hosts: all, serial: all, steps: [{id: x, action: look}, {id: a, action: look, with: {text: '${join(map(values(hosts), .name))}', names: '${map(filter(values(hosts), .steps.x.count == 0), .vars.own)}'}}]}]\n")
	require.NoError(t, rep.Err)
	require.Equal(t, "m1m2m3", rep.Steps["m1"][1].Outputs.(seen).Text)
}

// TestConditionsOnVariablesAlone are evaluated before connecting to any host.
func TestConditionsOnVariablesAlone(t *testing.T) {
	wrongPlays(t, "vars: {span: soon}\n"+one("  - {id: a, action: look, when: ¦duration(vars.span) > duration('2w')}\n"),
		`expression "duration(vars.span) > duration('2w')": not a duration: "soon" (write 90s, 5m, 12h, 30d or 2w)`)
	_, err := compiler(t, "vars: {span: 30d}\n"+one("  - {id: a, action: look, when: duration(vars.span) > duration('2w')}\n")).Compile()
	require.NoError(t, err)
}

func TestLimit(t *testing.T) {
	c := compiler(t, "plays:\n- {name: p, hosts: all, serial: 50%, steps: [{id: a, action: look}]}\n- {name: q, hosts: m3, steps: [{id: b, action: look}]}\n")
	c.Limit = schema.Hosts{{Value: "m1"}, {Value: "m2"}}
	plan, err := c.Compile()
	require.NoError(t, err)
	require.Equal(t, [][]string{{"m1"}, {"m2"}}, plan.Plays[0].Batches)
	require.Empty(t, plan.Plays[1].Batches)
	require.Equal(t, []string{"m1", "m2"}, plan.HostNames())

	c = compiler(t, "plays:\n- {name: p, hosts: m1, steps: [{id: a, action: look}]}\n- {name: q, hosts: m3, steps: [{id: b, action: look, when: steps.zz.changed}]}\n")
	c.Limit = schema.Hosts{{Value: "m1"}}
	_, err = c.Compile()
	require.Len(t, complaints(t, err), 1, "what --limit leaves out is checked all the same")
}

// TestEmptyGroup tests a group in the inventory that has no hosts.
func TestEmptyGroup(t *testing.T) {
	inv, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte("version: 1\nhosts: {m1: }\ngroups: {masters: {hosts: [m1]}, workers: {hosts: []}, more: }\n")})
	require.NoError(t, err)
	c := compiler(t, "plays: [{name: p, hosts: [masters, workers], steps: [{id: a, action: look}]}]\n")
	c.Inventory = inv
	plan, err := c.Compile()
	require.NoError(t, err)
	require.Equal(t, []string{"m1"}, plan.HostNames())

	c = compiler(t, "plays: [{name: p, hosts: workers, steps: [{id: a, action: look}]}, {name: q, hosts: more, steps: [{id: b, action: look}]}]\n")
	c.Inventory = inv
	_, err = c.Compile()
	require.Equal(t, []string{`1:26 play "p" has no hosts: workers is empty in inventory hosts.yaml`, `1:85 play "q" has no hosts: more is empty in inventory hosts.yaml`}, complaints(t, err))
}

func TestHostsWithoutAVariable(t *testing.T) {
	c := compiler(t, "plays: [{name: p, hosts: all, steps: [{id: a, action: look, when: vars.only == 2}]}]\n")
	inv, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte("version: 1\nhosts: {m1: {vars: {only: 1}}, m2: }\n")})
	require.NoError(t, err)
	c.Inventory = inv
	_, err = c.Compile()
	require.Equal(t, []string{`1:72 no variable "only" for host "m2"`}, complaints(t, err))
}

// TestVariableOfTwoTypes: a variable may be a number on one host and a text on another.
func TestVariableOfTwoTypes(t *testing.T) {
	c := compiler(t, "plays: [{name: p, hosts: all, steps: [{id: a, action: look, when: 'hosts.m1.vars.v + 1 == 2 && hosts.m2.vars.v + \"s\" == \"texts\"'}]}]\n")
	inv, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte("version: 1\nhosts: {m1: {vars: {v: 1}}, m2: {vars: {v: text}}}\n")})
	require.NoError(t, err)
	c.Inventory = inv
	plan, err := c.Compile()
	require.NoError(t, err)
	rep := newWorld().runner().Run(t.Context(), plan, engine.Origin{})
	require.Equal(t, engine.StatusOK, rep.Steps["m1"][0].Status)
}

// TestWhereAValueComesFrom reports an error in the document whose value took effect.
func TestWhereAValueComesFrom(t *testing.T) {
	c := compiler(t, "vars: {own: p, n: 1}\n"+one("  - {id: a, action: look, with: {n: 1, before: 1d}}\n"))
	c.Overlays = []*schema.Overlay{overlay(t, "steps: [{id: a, with: {before: soon, n: '${vars.nn}'}}]\n")}
	_, err := c.Compile()
	require.Equal(t, []string{`site.yaml:3:32 before: not a duration: "soon" (write 90s, 5m, 12h, 30d or 2w)`, `site.yaml:3:49 no variable "nn"; did you mean "n"?`}, complaints(t, err))
}

func TestVariables(t *testing.T) {
	c := compiler(t, "vars: {own: playbook, a: '${vars.b}/${host.name}', b: '${vars.own}-${run.id}', n: 3, m: '${vars.n}', l: '${[vars.n, vars.m + 1]}', d: {default: {k: ['${vars.n}', x]}}, e: '$${vars.n} $$ $', plain: '#{x}', nul: }\n"+one("  - {id: a, action: look}\n"))
	c.Overlays = []*schema.Overlay{overlay(t, "vars: {n: 4}")}
	c.Set = map[string]schema.Value{}
	plan, err := c.Compile()
	require.NoError(t, err)
	require.Equal(t, map[string]any{
		"own": "g", "a": "g-run-1/m1", "b": "g-run-1", "n": 4, "m": 4, "l": []any{4, 5}, "d": map[string]any{"k": []any{4, "x"}},
		"e": "${vars.n} $$ $", "plain": "#{x}", "nul": nil,
	}, plan.Hosts["m1"].Vars)
	require.Equal(t, "2", plan.Hosts["m2"].Vars["own"], "host before group before playbook, which declares text")
	require.Len(t, plan.Documents, 3)
	require.Equal(t, "test", plan.Name)
}

// TestArgumentsKeepTheirTypes checks the values that reach the action.
func TestArgumentsKeepTheirTypes(t *testing.T) {
	w := newWorld()
	w.keys["m1/look"] = "abc"
	rep := w.run(t, "vars: {n: 12, f: 1.30, names: [a, b], yes: true, before: 2w, hex: 0x10}\n"+one(
		"  - {id: x, action: look}\n  - {id: a, action: look, with: {n: '${vars.n}', names: '${vars.names}', flag: '${vars.yes}', before: '${vars.before}', text: '$${vars.n}'}}\n"+
			"  - {id: b, action: look, with: {n: '${steps.x.count}', names: ['${steps.x.have}', \"${'q'}\"], flag: '${steps.x.changed}', text: '${vars.f}|${vars.hex}|${vars.yes}|${2.5}|${1e21}'}}\n"+
			"  - {id: c, action: look, with: {n: '${4 / 2}', before: '${steps.x.count}h'}}\n"+
			"  - {id: d, action: look, with: {text: null, before: null, n: '${steps.x.count * 1.0}'}}\n"))
	require.NoError(t, rep.Err)
	text := func(i int) string { return rep.Steps["m1"][i].Outputs.(seen).Text }
	require.Equal(t, "${vars.n}", text(1))
	require.Equal(t, "2w", strings.Replace(rep.Steps["m1"][1].Outputs.(seen).Span, "14d", "2w", 1))
	require.Equal(t, "1.30|0x10|true|2.5|1000000000000000000000", text(2))
	require.Equal(t, "3h", rep.Steps["m1"][3].Outputs.(seen).Span)
	require.Equal(t, "30d", rep.Steps["m1"][4].Outputs.(seen).Span)
}

func TestLateArgumentsFailTheStep(t *testing.T) {
	w := newWorld()
	w.keys["m1/look"] = "soon"
	for with, want := range map[string]string{
		"before: '${steps.x.have}'":    `m1: a: arguments: book.yaml:8:42: before: not a duration: "soon" (write 90s, 5m, 12h, 30d or 2w)`,
		"even: '${steps.x.count - 1}'": "m1: a: arguments: even is 3",
		"n: '${steps.x.count / 3}'":    `m1: a: arguments: book.yaml:8:37: n: want a whole number, not "1.3333333333333333"`,
		"text: '${steps.x.names[9]}'":  `m1: a: book.yaml:8:43: "steps.x.names[9]": index out of range: 9 (array length is 2)`,
		"mode: '${steps.x.have}'":      `m1: a: arguments: book.yaml:8:40: mode: want one of fast, slow, not "soon"`,
	} {
		rep := w.run(t, one("  - {id: x, action: look}\n  - {id: a, action: look, with: {"+with+"}}\n"))
		require.Error(t, rep.Err)
		require.Equal(t, want, strings.Split(rep.Err.Error(), "\n")[0])
		require.Equal(t, engine.OutcomeUnchanged, rep.Outcome)
	}
	rep := w.run(t, one("  - {id: x, action: look}\n  - {id: a, action: look, when: 'steps.x.names[9] == \"\"'}\n"))
	require.EqualError(t, rep.Err, `m1: a: book.yaml:8:34: "steps.x.names[9] == \"\"": index out of range: 9 (array length is 2)`)
}

// dirAction has a default with an expression.
type dirAction struct {
	lookAction
	Dest string `yaml:"dest" default:"/backup/${run.id}/${host.name}/${vars.nothing}"`
}

func TestDefaultsWithExpressions(t *testing.T) {
	c := compiler(t, one("  - {id: a, action: dir}\n"))
	c.Registry["dir"] = engine.Spec{New: func(engine.Workspace) engine.Action { return &dirAction{} }}
	_, err := c.Compile()
	require.Equal(t, []string{`5:21 no variable "nothing" (known: own)`}, complaints(t, err), "blamed on the action, as it is written nowhere")
}

func TestHugeExpressionsAreRefused(t *testing.T) {
	for _, text := range []string{strings.Repeat("(", 1<<20), strings.Repeat("!", 1<<20) + "true", "1" + strings.Repeat("+1", 3000) + " > 0", strings.Repeat("[", 9000)} {
		c := compiler(t, one("  - {id: a, action: look, when: '"+text+"'}\n"))
		_, err := c.Compile()
		require.Len(t, complaints(t, err), 1)
	}
}

// TestGrowingVariables compiles a document of a few lines that would fill the memory:
// every variable contains the previous one ten times.
func TestGrowingVariables(t *testing.T) {
	t.Parallel()
	for kind, c := range map[string]struct{ first, next, want string }{
		"texts":    {"'0123456789'", "'" + strings.Repeat("${vars.LAST}", 10) + "'", "makes the text longer than 1048576 bytes"},
		"lists":    {"[0, 1, 2]", "'${[vars.LAST, vars.LAST, vars.LAST]}'", "is larger than 1048576 bytes"},
		"mappings": {"{default: {a: 0}}", "'${{\"a\": vars.LAST, \"b\": vars.LAST}}'", "is larger than 1048576 bytes"},
	} {
		t.Run(kind, func(t *testing.T) {
			text := "vars:\n  v0: " + c.first + "\n"
			for i := range 60 {
				text += fmt.Sprintf("  v%d: %s\n", i+1, strings.ReplaceAll(c.next, "LAST", fmt.Sprintf("v%d", i)))
			}
			_, err := compiler(t, text+one("  - {id: a, action: look}\n")).Compile()
			require.ErrorContains(t, err, c.want)
			require.Len(t, complaints(t, err), 1, "what follows from it is not to blame")
		})
	}
}

// farAction has its argument in another struct.
type farAction struct {
	arguments struct {
		Text string `yaml:"text" required:"true"`
	}
}

func (a *farAction) Arguments() any { return &a.arguments }

func (a *farAction) Check(context.Context, engine.Probe) (engine.Result, error) {
	return engine.Result{}, errors.New(a.arguments.Text)
}

// TestLoadedActions uses actions that are not part of Certbook.
func TestLoadedActions(t *testing.T) {
	far := engine.Spec{New: func(engine.Workspace) engine.Action { return &farAction{} }, Program: "/far", SHA256: "1234"}
	load := func(steps string) engine.Compiler {
		c := compiler(t, one(steps))
		c.Registry["far"] = engine.Spec{Load: func() (engine.Spec, error) { return far, nil }}
		c.Registry["broken"] = engine.Spec{Load: func() (engine.Spec, error) { return engine.Spec{}, errors.New("it does not start") }}
		return c
	}
	plan, err := load("  - {id: a, action: far, with: {text: 'on ${host.name}'}}\n").Compile()
	require.NoError(t, err)
	require.Equal(t, "1234", plan.Documents["/far"])
	require.EqualError(t, newWorld().runner().Run(t.Context(), plan, engine.Origin{}).Err, "m1: a: on m1")

	plan, err = load("  - {id: a, action: look}\n").Compile()
	require.NoError(t, err)
	require.NotContains(t, plan.Documents, "/far", "it is not used")

	_, err = load("  - {id: a, action: broken}\n  - {id: b, action: far}\n").Compile()
	require.Equal(t, []string{`5:21 action "broken": it does not start`, `6:21 missing argument "text": `}, complaints(t, err))
}
