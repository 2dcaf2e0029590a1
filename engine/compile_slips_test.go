package engine_test

import (
	"strings"
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestSlipsAreRefused also checks that a run which has begun with such a document can go on.
func TestSlipsAreRefused(t *testing.T) {
	const step = "  - {id: a, action: put, with: {key: a}}\n"
	for plays, want := range map[string]string{
		one("  - {id: a, action: put, with: {key: a, value:b}}\n"):                `unknown argument "value:b"; write a colon and a space`,
		one("  - {id: a, action: put, with: {key: a, value: b, do not touch}}\n"): "a comma ends a value",
		one("  - {id: a, action: put, with: {key: a, valu: }}\n"):                 `did you mean "value"?`,
		one("  - {id: a, action: put, with: {key: a, valu: null}}\n"):             `did you mean "value"?`,
		one("  - {id: a, action: look, when: ! run.dry}\n"):                       "takes this ! for a tag",
		one("  - {id: a, action: look, each: [{name:a}]}\n"):                      "write a colon and a space",
		"plays:\n- name: 가\n  hosts: [masters, ! m3]\n  steps:\n" + step:          "book.yaml:5:20: YAML takes this !",
		"vars: {note: renewed, thanks}\n" + one(step):                             "book.yaml:3:23: YAML takes this for a key",
		"vars: {a: {가: 나, share: 1,5}}\n" + one(step):                             "a comma ends a value",
	} {
		c := compiler(t, plays)
		_, err := c.Compile()
		require.ErrorContains(t, err, want)
		c.Run.Operation = "run-0"
		plan, err := c.Compile()
		require.NoError(t, err)
		require.Contains(t, strings.Join(plan.Warnings, "\n"), want)
	}
}

func TestSlipsInOtherDocuments(t *testing.T) {
	source := func(text string) *schema.Source { return &schema.Source{Name: "other.yaml", Data: []byte(text)} }
	for want, change := range map[string]func(*engine.Compiler){
		`unknown argument "valu"`: func(c *engine.Compiler) {
			c.Overlays = append(c.Overlays, overlay(t, "steps: [{id: a, with: {valu: null}}]"))
		},
		"--set x: YAML takes this !":        func(c *engine.Compiler) { c.Set, _ = schema.ParseSet([]string{"x=[a, ! b]"}) },
		"other.yaml:1:5: YAML takes this f": func(c *engine.Compiler) { c.Set, _ = schema.ParseVars(source("x: {a:1}")) },
		"other.yaml:3:22: YAML takes this !": func(c *engine.Compiler) {
			other, err := schema.ParseInventory(source("version: 1\nhosts: {w1, w2}\ngroups: {g: {hosts: [! w1]}}"))
			require.NoError(t, err)
			c.Inventory, _ = schema.MergeInventories(c.Inventory, other)
		},
	} {
		c := compiler(t, "vars: {x: {}}\n"+one("  - {id: a, action: put, with: {key: a}}\n"))
		change(&c)
		_, err := c.Compile()
		require.ErrorContains(t, err, want)
	}
	_, err := schema.ParseFleet(source("version: 1\nclusters: {inventory: a}\nwaves: {selector: {env: ! prod}}"))
	require.ErrorContains(t, err, "other.yaml:3:25: YAML takes this !")
}

// TestAnsibleConditions pastes each answer, and looks whether the step runs as it would in Ansible.
func TestAnsibleConditions(t *testing.T) {
	for condition, holds := range map[string]bool{
		"steps.a is changed": true, "a is not changed": false, "a is succeeded and a is not skipped": true,
		"word is defined": true, "vars.other is defined": false, "other is undefined": true, "a is defined": true,
		"flag | bool": true, "vars.word | bool": true, "not word | bool": false, "other | default(false) | bool": false,
		`"{{ flag }}"`: true, `"{{ inventory_hostname == 'm2' }}"`: false, "list | length > 1": true,
		`word is match("y")`: true, `word is search("n")`: false,
	} {
		plays := func(when string) string {
			return "vars: {flag: true, word: yes, list: [a, b]}\n" +
				one("  - {id: a, action: put, with: {key: a}}\n  - id: b\n    action: put\n    with: {key: b}\n    when: "+when+"\n")
		}
		_, err := compiler(t, plays(condition)).Compile()
		require.ErrorContains(t, err, "as in Ansible; write ")
		_, answer, _ := strings.Cut(err.Error(), "; write ")
		answer, _, _ = strings.Cut(answer, "\n")
		w := newWorld()
		require.NoError(t, w.run(t, plays(answer)).Err)
		require.Equal(t, holds, w.keys["m1/b"] != "", "%s became %s", condition, answer)
	}
	for condition, want := range map[string]string{"vars.f": "yes and no are texts", `not vars.f == "a"`: `write not (vars.f == "a")`} {
		_, err := compiler(t, "vars: {f: no}\n"+one("  - {id: a, action: look, when: "+condition+"}\n")).Compile()
		require.ErrorContains(t, err, want)
	}
	for condition, want := range map[string]string{
		`[a || b, c == 'x']`: `write when: '(a || b) && c == ''x'''`,
		`"a" in host.groups`: "put parentheses",
		"{{ flag }}":         "in a condition only vars.flag",
		"{{ n }} > 1":        "in a condition only vars.n",
	} {
		text := "version: 1\nname: a\n" + one("  - id: a\n    action: look\n    when: "+condition+"\n")
		_, err := schema.ParsePlaybook(&schema.Source{Name: "book.yaml", Data: []byte(text)})
		require.ErrorContains(t, err, want)
	}
}
