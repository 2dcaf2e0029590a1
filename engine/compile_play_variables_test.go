package engine_test

import (
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

const playVars = `vars: {mode: fast, note: "${vars.mode} for ${host.name}"}
plays:
- {name: p, hosts: m1, steps: [{id: a, action: put, with: {key: a, value: "${vars.note}"}}]}
- name: q
  hosts: m1
  vars: {mode: slow, depth: 3, own: q}
  steps:
  - {id: b, action: put, when: vars.depth == 3, with: {key: b, value: "${vars.note}, ${steps.a.changed} ${host.vars.mode} ${hosts.m1.vars.mode} ${vars.own}"}}
`

// TestVariablesOfAPlay checks that they are for its steps only, and that what is set for a site
// wins over them.
func TestVariablesOfAPlay(t *testing.T) {
	value := func(name, text string) map[string]schema.Value {
		return map[string]schema.Value{name: {Node: &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}, Source: &schema.Source{Name: "--set", Flag: true}}}
	}
	for name, c := range map[string]struct {
		overlays []string
		set      map[string]schema.Value
		a, b     string
	}{
		"play":                       {nil, nil, "fast for m1", "slow for m1, true slow fast g"},
		"overlay":                    {[]string{"vars: {mode: mid}"}, nil, "mid for m1", "mid for m1, true mid mid g"},
		"play in an overlay":         {[]string{"vars: {mode: mid}\nplays: [{name: q, vars: {mode: own}}]"}, nil, "mid for m1", "own for m1, true own mid g"},
		"play in the overlay before": {[]string{"plays: [{name: q, vars: {mode: own}}]", "vars: {mode: mid}"}, nil, "mid for m1", "mid for m1, true mid mid g"},
		"--set":                      {[]string{"plays: [{name: q, vars: {mode: own}}]"}, value("mode", "set"), "set for m1", "set for m1, true set set g"},
	} {
		t.Run(name, func(t *testing.T) {
			c0 := compiler(t, playVars)
			c0.Set = c.set
			for _, text := range c.overlays {
				c0.Overlays = append(c0.Overlays, overlay(t, text))
			}
			plan, err := c0.Compile()
			require.NoError(t, err)
			w := newWorld()
			require.NoError(t, w.runner().Run(t.Context(), plan, engine.Origin{}).Err)
			require.Equal(t, c.a, w.keys["m1/a"])
			require.Equal(t, c.b, w.keys["m1/b"])
		})
	}
}

func TestWrongVariablesOfAPlay(t *testing.T) {
	wrongPlays(t, `vars: {span: {default: 5m, type: duration}}
plays:
- name: p
  hosts: m1
  vars: {spam: ¦1m, zzz: ¦1, ring: ¦"${vars.round}", round: "${vars.ring}", bad: "${vars.¦nope}"}
  steps: [{id: a, action: look, when: vars.span != vars.ring, with: {text: "${vars.bad}"}}]
- {name: q, hosts: m1, vars: {span: ¦soon}, steps: [{id: b, action: look, with: {before: "${vars.span}", text: "${vars.¦bad}"}}]}
`, `variable "spam" is not used; did you mean "span"?`, `variable "zzz" is not used; remove it, or find the right name with 'certbook playbooks book.yaml --vars'`, "cyclic variables: ring -> round -> ring",
		`no variable "nope" (known: bad, own, ring, round, spam, span, zzz)`,
		`variable "span": not a duration: "soon" (write 90s, 5m, 12h, 30d or 2w)`, `no variable "bad" in this play; it is only for the steps of play "p"`)

	// A play has no use for a variable that only another one reads.
	wrongPlays(t, `vars: {span: {default: 5m, type: duration}}
plays:
- {name: p, hosts: m1, vars: {span: ¦1m}, steps: [{id: a, action: look}]}
- {name: q, hosts: m1, steps: [{id: b, action: look, with: {before: "${vars.span}"}}]}
`, `variable "span" is not used in play "p", only in play "q"`)

	c := compiler(t, playVars)
	c.Overlays = []*schema.Overlay{overlay(t, "plays: [{name: q, vars: {modee: x}}]")}
	_, err := c.Compile()
	require.Equal(t, []string{`site.yaml:3:33 variable "modee" is not used; did you mean "mode"?`}, complaints(t, err))
}

// TestSecretVariablesOfAPlay has a play derive a variable from a secret.
func TestSecretVariablesOfAPlay(t *testing.T) {
	c := secretCompiler(t, "plays:\n- name: p\n  hosts: m1\n  vars: {login: 'x ${vars.token}'}\n  steps:\n  - {id: a, action: tell, with: {text: '${vars.login}'}}\n")
	plan, err := c.Compile()
	require.NoError(t, err)
	w := newWorld()
	rep := w.runner().Run(t.Context(), plan, engine.Origin{})
	require.NoError(t, rep.Err)
	require.NotContains(t, rep.Steps["m1"][0].Warnings[0], hunter)

	_, err = secretCompiler(t, "plays:\n- name: p\n  hosts: m1\n  vars: {login: 'x ${vars.token}'}\n  steps:\n  - {id: a, action: tell, with: {word: '${vars.login}'}}\n").Compile()
	require.ErrorContains(t, err, "word: vars.login is secret")
}
