package language

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/expr-lang/expr/types"
	"github.com/stretchr/testify/require"
)

func TestMisspelledNames(t *testing.T) {
	for marked, message := range map[string]string{
		"steps.¦xx.count > 0":                `no step "xx"; did you mean "x"?`,
		"'ü' == 'ü' && steps.¦xx.changed":    `no step "xx"; did you mean "x"?`,
		"steps.¦later.changed":               `step "later" has no result yet, because it runs later; use it in a step after that one`,
		"steps.x.¦cuont > 0":                 `step "x" has no output "cuont"; did you mean "count"?`,
		"hosts.¦m9.steps.x.changed":          `no host "m9"; did you mean "m1"?`,
		`hosts["m2"].steps.¦xx.changed`:      `no step "xx"; did you mean "x"?`,
		"hosts.m2.steps.x.¦chnged":           `step "x" has no output "chnged"; did you mean "changed"?`,
		"hosts.m2.vars.¦onw":                 `no variable "onw"; did you mean "own"?`,
		"run.¦zzzzz":                         `run has no field "zzzzz" (known: dry, failed)`,
		"host.¦nam == 'm1'":                  `host has no field "nam"; did you mean "name"?`,
		"vars.¦other":                        `no variable "other" for host "m1"`,
		"vars.¦onw":                          `no variable "onw"; did you mean "own"?`,
		"¦step.x.changed":                    `expression "step.x.changed": unknown name "step"; did you mean "steps"?`,
		"¦$env.steps.x.changed":              `the name $env is not supported; ` + EnvironmentHint,
		"steps.x.status == ¦'chnged'":        `no step has the status "chnged"; did you mean "changed"?`,
		`¦"done" != steps?.x?.status`:        `no step has the status "done" (known: ok, changed, failed)`,
		"steps.x.status in ['ok', ¦'faild']": `no step has the status "faild"; did you mean "failed"?`,
	} {
		wrong(t, marked, message)
	}
}

func TestWrongTypes(t *testing.T) {
	for marked, message := range map[string]string{
		"steps.x.count ¦> '1'": `expression "steps.x.count > '1'": invalid operation: > (mismatched types int and string)`,
		"¦ ":                   "the expression is empty",
		"1 >¦ ":                `expression "1 > ": unexpected token EOF`,
		"$¦{run.dry}":          `expression "${run.dry}": unexpected token Bracket("{"); this is already an expression, write it without ${}`,
		"¦now()":               `expression "now()": unknown name "now" (known: host, hosts, run, steps, vars)`,
		"¦values()":            `expression "values()": invalid number of arguments (expected 1, got 0)`,
		"all(1..3, ¦# + 1)":    `expression "all(1..3, # + 1)": predicate should return boolean (got int)`,
		"¦" + strings.Repeat("1", maxExpressionLength+1): "the expression has 16385 bytes; the limit is 16384",
	} {
		wrong(t, marked, message)
	}
	compiled(t, "'"+strings.Repeat("1", maxExpressionLength-2)+"'")
}

// TestIterationIsTyped checks closures over all hosts.
func TestIterationIsTyped(t *testing.T) {
	for _, all := range []string{"values(hosts)", "filter(values(hosts), true)", "sortBy(values(hosts), .name)"} {
		wrong(t, "all("+all+", .steps.x.¦cuont == 0)", `step "x" has no output "cuont"; did you mean "count"?`)
		wrong(t, "all("+all+", (.steps?.¦xx?.count ?? 0) == 0)", `no step "xx"; did you mean "x"?`)
		wrong(t, "all("+all+", .steps.x.count ¦== '0')", `expression "all(`+all+`, .steps.x.count == '0')": invalid operation: == (mismatched types int and string)`)
		wrong(t, "any("+all+", .¦nam == host.name)", `a host has no field "nam"; did you mean "name"?`)
		wrong(t, "any("+all+", .vars.¦onw == host.name)", `no variable "onw"; did you mean "own"?`)
		wrong(t, "any("+all+", .steps.x.status in ['ok', ¦'notrun'])", `no step has the status "notrun" (known: ok, changed, failed)`)
		wrong(t, "any("+all+", any(.steps.x.names, # ¦== 1))", `expression "any(`+all+`, any(.steps.x.names, # == 1))": invalid operation: == (mismatched types string and int)`)
	}
}

// uses is what an expression depends on.
type uses struct {
	steps, vars, remote            []string
	requires                       []StepRef
	anyStep, anyVar, anyRemoteStep bool
	isRemote, static               bool
	secret                         string
}

// TestDependencies checks what the engine learns about an expression before a run.
func TestDependencies(t *testing.T) {
	for text, want := range map[string]uses{
		"1 + 1":                                   {static: true},
		"vars.own + vars.own":                     {vars: []string{"own"}, static: true},
		"vars[vars.own]":                          {vars: []string{"own"}, anyVar: true, static: true, secret: "vars"},
		"vars.token + 'x'":                        {vars: []string{"token"}, static: true, secret: "vars.token"},
		"vars.token == 'x'":                       {vars: []string{"token"}, static: true},
		"run.dry":                                 {static: true},
		"run.failed":                              {},
		"run":                                     {},
		"steps.x.changed":                         {steps: []string{"x"}},
		"steps.x.count":                           {steps: []string{"x"}, requires: []StepRef{{Step: "x"}}},
		"steps.x.count ?? 0":                      {steps: []string{"x"}},
		"steps.x.have == nil":                     {steps: []string{"x"}},
		"nil != steps.x.have":                     {steps: []string{"x"}},
		"steps[vars.own].changed":                 {vars: []string{"own"}, anyStep: true},
		"hosts.m2.steps.x.count":                  {remote: []string{"x"}, requires: []StepRef{{Host: "m2", Step: "x"}}, isRemote: true},
		"hosts.m2.steps.x.changed":                {remote: []string{"x"}, isRemote: true},
		"hosts.m2.steps[vars.own]":                {vars: []string{"own"}, isRemote: true, anyRemoteStep: true},
		`get(hosts.m2.steps, "x")?.count`:         {remote: []string{"x"}, isRemote: true},
		`get(hosts.m2.steps, "absent")`:           {remote: []string{"absent"}, isRemote: true},
		"hosts.m2.vars.token":                     {isRemote: true, secret: "vars.token"},
		"any(values(hosts), .steps.x.count == 1)": {remote: []string{"x"}, requires: []StepRef{{Host: types.Extra, Step: "x"}}, isRemote: true},
	} {
		e := compiled(t, text)
		require.Equal(t, want, uses{e.Steps, e.Vars, e.RemoteSteps, e.Requires, e.AnyStep, e.AnyVar, e.AnyRemoteStep, e.Remote, e.Static(), e.Secret}, text)
	}
	require.Equal(t, reflect.TypeFor[bool](), compiled(t, "steps.x.changed").Type)
	require.Nil(t, compiled(t, "vars.many[0]").Type)
}

// TestReadVariables records which variables are read, also of other hosts.
func TestReadVariables(t *testing.T) {
	for text, want := range map[string]map[string]bool{
		"vars.own + host.name":       {"own": true},
		"hosts.m2.vars.n + 1":        {"n": true},
		"vars[host.name]":            {types.Extra: true},
		"keys(hosts.m2.vars)":        {types.Extra: true},
		"vars.own + vars[host.name]": {"own": true, types.Extra: true},
	} {
		in := scope()
		_, d := compile(text, in)
		require.NoError(t, d.Err())
		require.Equal(t, want, in.ReadVars, text)
	}
}

// TestUnknownVariables has secrets that are not decrypted, so their names are unknown.
func TestUnknownVariables(t *testing.T) {
	in := scope()
	in.OpenEnded = true
	in.Types["vars"].(types.Map)[types.Extra] = types.Any
	e, d := compile("vars.password", in)
	require.NoError(t, d.Err())
	require.Equal(t, []string{"password"}, e.Unknown)
	require.Equal(t, "vars.password", e.Secret)
}

func TestEval(t *testing.T) {
	for text, want := range map[string]any{
		"steps.x.count + vars.n":                       5,
		"map(filter(1..5, # > 2), # * 2)":              []any{6, 8, 10},
		"reduce(1..4, #acc + #, 0)":                    10,
		"sum(1..4, # * 2)":                             20,
		`join(map(["a", "b"], upper(#)), "-")`:         "A-B",
		`join(["a", "b"])`:                             "ab",
		`replace("aXbX", "X", "-")`:                    "a-b-",
		`replace("aXbX", "X", "-", 1)`:                 "a-bX",
		`repeat("ab", 2)`:                              "abab",
		"findIndex([3, 4], # == 4)":                    1,
		`sortBy([{"a": 2}, {"a": 1}], .a)[0].a`:        1,
		"groupBy(1..3, # % 2)[1]":                      []any{1, 3},
		"all(1..3, {let x = # * 2; x > 1})":            true,
		"duration('2d') > duration('47h')":             true,
		"join(map(values(hosts), .name))":              "m1m2",
		"any(values(hosts), .steps.x.names[1] == 'c')": true,
	} {
		v, err := compiled(t, text).Eval(values())
		require.NoError(t, err, text)
		require.Equal(t, want, v, text)
	}
	for text, want := range map[string]string{
		"duration(vars.own)": `book.yaml:1:1: "duration(vars.own)": not a duration: "g" (write 90s, 5m, 12h, 30d or 2w)`,
		"vars.many[1000]":    `book.yaml:1:1: "vars.many[1000]": index out of range: 1000 (array length is 1000)`,
		"len(1..2000000)":    `book.yaml:1:1: "len(1..2000000)": its loops take too long or return too much; the limit is 1 million iterations`,
	} {
		_, err := compiled(t, text).Eval(values())
		require.EqualError(t, err, want)
	}
	for text, want := range map[string]string{
		`any(fromJSON("{}").result, # == 1)`: "missing, want a list",
		`all(fromJSON('{"a": 1}'), # == 1)`:  "a mapping, want a list",
		`join(fromJSON("[1]"))`:              "a whole number, want text",
		`trim(fromJSON("[]"))`:               "a list, want text",
		`not fromJSON('"no"')`:               "text, want true or false",
		`int(fromJSON("null"))`:              "missing",
	} {
		_, err := compiled(t, text).Eval(values())
		require.EqualError(t, err, fmt.Sprintf("book.yaml:1:1: %q: a value in it is %s", text, want))
	}
	ok, err := compiled(t, "vars.n == 3").EvalBool(values())
	require.NoError(t, err)
	require.True(t, ok)
	_, err = compiled(t, "vars.n").EvalBool(values())
	require.EqualError(t, err, `book.yaml:1:1: "vars.n" is 3, want true or false`)
}
