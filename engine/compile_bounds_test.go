//go:build full

package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestLoopsAreBounded: a short expression that would take hours, or more memory than
// there is, is an error with a position.
func TestLoopsAreBounded(t *testing.T) {
	t.Parallel()
	list := "vars: {many: [" + strings.Repeat("1,", 999) + "1], text: " + strings.Repeat("a", 10_000) + "}\n"
	step := func(when string) string {
		return fmt.Sprintf("plays:\n- name: p\n  hosts: all\n  steps:\n  - {id: a, action: set, with: {key: a}, when: '%s'}\n", when)
	}
	const million = "its loops take too long or return too much; the limit is 1 million iterations"
	for when, want := range map[string]string{
		"all(vars.many, all(vars.many, all(vars.many, # > 0)))":                             million,
		"len(map(vars.many, map(vars.many, map(vars.many, #)))) > 0":                        million,
		"count(vars.many, any(1..2, none(vars.many, # > 9) && # > 5)) > 0":                  million,
		"len(reduce(1..60, #acc + #acc, vars.text)) > 0":                                    million,
		"len(reduce(1..60, concat(#acc, #acc), vars.many)) > 0":                             million,
		`len(repeat(vars.text, 1000000)) > 0`:                                               "repeat returns more than 1048576 bytes",
		`len(replace(vars.text, "a", vars.text)) > 0`:                                       "replace returns more than 1048576 bytes",
		`len(join(map(vars.many, "x"), vars.text)) > 0`:                                     "join returns more than 1048576 bytes",
		`len(map(1..2000, replace(vars.text, "a", "` + strings.Repeat("b", 99) + `"))) > 0`: million,
	} {
		_, err := compiler(t, list+step(when)).Compile()
		require.ErrorContains(t, err, want, when)
		require.ErrorContains(t, err, "book.yaml:8:", when)
	}

	// The cost of many small expressions, for many hosts, adds up.
	var vars []string
	for i := range 9 {
		vars = append(vars, fmt.Sprintf("v%d: \"${all(vars.many, all(1..%d, # > 0))}\"", i, 400+i))
	}
	_, err := compiler(t, strings.Replace(list, "many", strings.Join(vars, ", ")+", many", 1)+step("true")).Compile()
	require.ErrorContains(t, err, "evaluating the documents takes too long: all loops, texts and patterns, for all hosts together, are limited to 4 million iterations")
}

// TestTextsAndPatternsAreBounded: documents can take minutes and gigabytes even without
// loops. Each of these steps and variables is small.
func TestTextsAndPatternsAreBounded(t *testing.T) {
	t.Parallel()
	long := "vars:\n  a: \"${repeat('x', 900000)}\"\n"
	for name, text := range map[string]string{
		"patterns": long + one(each(100, "  - {id: s%d, action: look, when: \"vars.a matches '(x*x*x*x*x*x*){1,300}y'\"}\n")),
		"lists":    long + one(each(700, "  - {id: s%d, action: look, when: \"len(split(vars.a, '')) == 1\"}\n")),
		"texts":    long + each(2000, "  b%d: \"y${vars.a}\"\n") + one("  - {id: a, action: look}\n"),
		"given":    long + one(each(700, "  - {id: s%d, action: set, with: {key: \"y${vars.a}\"}}\n")),
	} {
		_, err := compiler(t, text).Compile()
		require.ErrorContains(t, err, "evaluating the documents takes too long", name)
	}
	_, err := schema.ParsePlaybook(&schema.Source{Name: "p", Data: []byte(one(each(50000, "  - {id: s%d, action: look}\n")))})
	require.ErrorContains(t, err, "the limit for playbooks")
}
