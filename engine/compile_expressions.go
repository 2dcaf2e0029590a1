package engine

import (
	"maps"
	"reflect"
	"slices"

	"certbook/engine/language"
	"certbook/schema"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/types"
)

// Expressions are compiled with the names and types that they can use at their place.

// expressionKey identifies an expression at its place, for hosts whose variables have
// the same signature.
type expressionKey struct {
	code, form string
	at         schema.Pos
	options    int
}

// scope returns the names that the expressions of a step may use. They are the same for all
// hosts whose variables have the same names and types.
func (b *builder) scope(host PlannedHost) language.Scope {
	known, ok := b.scopes[host.signature]
	if !ok {
		known = b.newScope(host)
		b.scopes[host.signature] = known
	}
	known.Host = host.Name
	if at := b.placed[b.stepID]; at != nil {
		known.Place, known.PlacedIDs = at.opener, at.ids
	}
	return known
}

func (b *builder) newScope(h PlannedHost) language.Scope {
	if b.hostTypes == nil {
		b.hostTypes = b.allHosts()
	}
	if b.memo.stepIDs == nil {
		b.memo.stepIDs = map[string]bool{}
		for _, s := range b.allSteps {
			b.memo.stepIDs[s.ID.Value] = true
		}
	}
	host := h.hostTypes()
	in := language.Scope{Statuses: Statuses, AllSteps: b.memo.stepIDs, Signature: h.signature, AnyHostVars: b.varNames, Budget: b.budget, Secret: b.secret, OpenEnded: h.openEnded, ReadVars: b.readVars, OtherPlays: b.playVars, Playbook: b.plan.Name, Warn: b.warn, Types: types.Map{
		"vars": host["vars"], "host": host,
		"steps": b.previous, "hosts": b.hostTypes, "run": runTypes,
	}}
	if b.Facts != nil {
		in.Types["facts"] = language.TypeOf(reflect.TypeOf(b.Facts))
	}
	if h.item != nil {
		in.Types[language.Item] = language.TypeOfValue(h.item)
	}
	return in
}

// allHosts returns the type of the map of all hosts, with the results of all steps. All
// hosts share one type: a variable whose type differs between hosts may be anything.
func (b *builder) allHosts() types.Map {
	steps := types.Map{}
	for _, s := range b.allSteps {
		if spec, ok := b.specs[s.ID.Value]; ok {
			steps[s.ID.Value] = b.resultTypes(s, spec)
		} else {
			steps[s.ID.Value] = types.Map{types.Extra: types.Any}
		}
	}
	vars, forms := types.Map{}, map[string]string{}
	for _, h := range b.signatures {
		for name, v := range h.Vars {
			form, known := forms[name]
			if forms[name] = language.Signature(v); known && form != forms[name] {
				vars[name] = types.Any
			} else if !known {
				vars[name] = language.TypeOfValue(v)
			}
		}
	}
	if b.Inventory.SecretsUnopened() {
		vars[types.Extra] = types.Any
	}
	one := types.Map{"name": types.String, "addr": types.String, "groups": types.Array(types.String), "vars": vars, "steps": steps, "excluded": types.Bool}
	hosts := types.Map{types.Extra: one}
	for name := range b.plan.Hosts {
		hosts[name] = one
	}
	return hosts
}

// evaluateCondition evaluates a condition that depends on variables only. Otherwise its
// errors would stop a run halfway.
func (b *builder) evaluateCondition(e *language.Expression, h PlannedHost) {
	if e == nil || !e.Static() || len(e.Unknown) > 0 || slices.ContainsFunc(e.Vars, func(name string) bool { return h.invalid[name] }) {
		return
	}
	if _, err := b.budget.Evaluate(e, b.values(h)); err != nil {
		b.d.Add(e.Pos, "expression %q: %s", e.Text, language.Reason(err))
	}
}

// values returns what expressions can use before a run.
func (b *builder) values(h PlannedHost) map[string]any {
	return map[string]any{"vars": h.Vars, "host": h.hostValues(), "run": b.runValues, language.Item: h.item}
}

func (b *builder) condition(t schema.Text, in language.Scope) *language.Expression {
	return b.expression(t.Value, t.At, in, expr.AsBool())
}

// expression compiles an expression and records the variables that it takes from
// secrets that are not open.
func (b *builder) expression(code string, at language.Places, in language.Scope, options ...expr.Option) *language.Expression {
	key := expressionKey{code, in.Signature, at(0), len(options)}
	if e := b.expressions[key]; e != nil {
		return e
	}
	if e := b.memo.expressions[memoKey{b.stepID, key}]; e != nil {
		b.expressions[key] = e
		b.noteUse(e, b.memo.effects[e])
		return e
	}
	had := effects{readVars: map[string]bool{}}
	in.ReadVars = had.readVars
	in.Warn = func(text string) { had.warnings = append(had.warnings, text) }
	e := language.Compile(code, at, in, &b.d, options...)
	b.noteUse(e, had)
	if e != nil {
		b.expressions[key] = e
		b.rememberExpression(memoKey{b.stepID, key}, e, had)
	}
	return e
}

// noteUse records what an expression reads, and its warnings. e is nil if it has errors.
func (b *builder) noteUse(e *language.Expression, had effects) {
	maps.Copy(b.readVars, had.readVars)
	for _, text := range had.warnings {
		b.warn(text)
	}
	if e == nil {
		return
	}
	for _, name := range e.Unknown {
		b.unknown[name] = true
	}
	maps.Copy(b.plan.outputs, e.Members)
}
