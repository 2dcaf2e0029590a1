package engine

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"certbook/engine/language"
	"certbook/schema"

	"github.com/expr-lang/expr/types"
	"gopkg.in/yaml.v3"
)

// variables evaluates the variables of one host, which may use each other, host and
// run.
type variables struct {
	raw       map[string]schema.Value
	declared  map[string]schema.Variable
	readVars  map[string]bool // collects the variables that others use
	host      map[string]any  // the host, without its variables
	run       map[string]any
	values    map[string]any
	resolving []string        // the variables being evaluated, to detect cycles
	invalid   map[string]bool // variables whose value is unknown, and nil
	secret    map[string]bool // defined in a secret document, or derived from a variable that is
	openEnded bool            // there are more variables than in raw, all secret
	unknown   map[string]bool // the names of those that are used
	budget    *language.Budget
	d         *schema.Diagnostics
	warn      func(text string)

	literals  map[literalKey]literalValue // shared by all hosts
	readsHost bool                        // an expression has read the host
}

// literalKey identifies the value of a variable as a document has it.
type literalKey struct {
	name string
	node *yaml.Node
}

// literalValue is a value without expressions, which is the same on every host.
type literalValue struct {
	value any
	cost  int // for each host that has it
}

// resolveAll evaluates all variables. Errors are added to d.
func (v *variables) resolveAll() {
	for _, name := range slices.Sorted(maps.Keys(v.raw)) {
		v.resolve(name)
	}
	for name := range v.invalid {
		v.values[name] = nil
	}
}

func (v *variables) resolve(name string) {
	if _, done := v.values[name]; done || v.invalid[name] {
		return
	}
	for i, n := range v.resolving {
		if n == name {
			cycle := append(append([]string{}, v.resolving[i:]...), name)
			v.d.Add(v.raw[cycle[0]].Pos(), "cyclic variables: %s", strings.Join(cycle, " -> "))
			for _, n := range cycle {
				v.invalid[n] = true
			}
			return
		}
	}
	if v.raw[name].Secret() { // secrets are literal: a password may contain any character
		v.secret[name] = true
		v.values[name] = v.read(name, v.raw[name])
		return
	}
	key := literalKey{name, v.raw[name].Node}
	if known, ok := v.literals[key]; ok && v.budget.Spend(known.cost) == nil {
		v.values[name] = known.value
		return
	}
	v.resolving = append(v.resolving, name)
	before := v.d.Len()
	literal := true
	eval := func(code string, at language.Places) (any, bool) {
		literal = false
		return v.eval(code, at)
	}
	result := language.Interpolate(v.raw[name], eval, func(x schema.Value) *yaml.Node {
		v.invalid[name] = true
		return x.Node
	}, v.d)
	v.resolving = v.resolving[:len(v.resolving)-1]
	cost := 1 + language.TextSize(result.Node)/64
	if err := v.budget.Spend(cost); err != nil && v.d.Len() == before {
		v.d.Add(v.raw[name].Pos(), "%v", err)
	}
	if v.d.Len() > before {
		v.invalid[name] = true
	}
	if !v.invalid[name] {
		v.values[name] = v.read(name, result)
	}
	if literal && !v.invalid[name] {
		v.literals[key] = literalValue{v.values[name], cost}
	}
}

// read returns a value in the type that the playbook declares for it.
func (v *variables) read(name string, value schema.Value) any {
	var d schema.Decoder
	x := d.Read(value, v.declared[name].Kind())
	d.Each(func(m *schema.Diagnostic) { m.Message = fmt.Sprintf("variable %q: %s", name, m.Message) })
	v.d.Append(&d.Diagnostics)
	if !d.Empty() {
		v.invalid[name] = true
	}
	return x
}

// eval evaluates one ${...} of the variable being resolved, after the variables that it
// uses.
func (v *variables) eval(code string, at language.Places) (any, bool) {
	known := types.Map{}
	for name := range v.raw {
		known[name] = types.Any
	}
	if v.openEnded {
		known[types.Extra] = types.Any
	}
	for _, name := range v.uses(code) {
		v.readVars[name] = true
		v.resolve(name)
		if v.secret[name] {
			v.secret[v.resolving[len(v.resolving)-1]] = true
		}
		if v.invalid[name] {
			return nil, false // already reported
		}
		known[name] = language.TypeOfValue(v.values[name])
	}
	e := language.Compile(code, at, language.Scope{Types: types.Map{
		"vars": known, "host": language.TypesOfValues(v.host), "run": runTypes,
		"steps": types.Any, "hosts": types.Any,
	}, OpenEnded: v.openEnded, ReadVars: v.readVars, Budget: v.budget, Warn: v.warn}, v.d)
	if e == nil {
		return nil, false
	}
	v.readsHost = v.readsHost || e.PerHost()
	for _, name := range e.Unknown {
		v.unknown[name] = true
		v.secret[v.resolving[len(v.resolving)-1]] = true
	}
	if len(e.Unknown) > 0 {
		return nil, false
	}
	if !e.Static() {
		v.d.Add(at(0), "a variable cannot use steps or hosts: %q; use the expression directly where you need the value", code)
		return nil, false
	}
	if e.AnyVar {
		v.d.Add(at(0), "a variable can refer to another one only by name, as in vars.name: %q", code)
		return nil, false
	}
	value, err := v.budget.Evaluate(e, map[string]any{"vars": v.values, "host": v.host, "run": v.run})
	if err != nil {
		v.d.Add(at(0), "%q: %s", code, language.Reason(err))
		return nil, false
	}
	return value, true
}

// uses returns the variables that an expression refers to by name.
func (v *variables) uses(code string) []string {
	var scratch schema.Diagnostics
	open := types.Map{"steps": types.Any, "hosts": types.Any, "vars": types.Map{types.Extra: types.Any}, "host": types.Any, "run": types.Any}
	e := language.Compile(code, func(int) schema.Pos { return schema.Pos{} }, language.Scope{Types: open}, &scratch)
	if e == nil {
		return nil // eval reports the error
	}
	var names []string
	for _, name := range e.Vars {
		if _, ok := v.raw[name]; ok {
			names = append(names, name)
		}
	}
	return names
}
