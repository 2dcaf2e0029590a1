package engine

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"certbook/engine/language"
	"certbook/schema"
	"certbook/schema/display"

	"gopkg.in/yaml.v3"
)

// arguments evaluates what is known at compile time and decodes the result into a
// temporary action, which finds all errors in names and types.
func (b *builder) arguments(p *PlannedStep, at schema.Pos, host PlannedHost, in language.Scope, out *boundStep) {
	r := argumentReader{builder: b, step: p, host: host, in: in, out: out,
		values: b.values(host), future: map[*yaml.Node]reflect.Type{}}
	known := make(map[string]schema.Value, len(p.args))
	before := b.d.Len()
	for _, r.argument = range slices.Sorted(maps.Keys(p.args)) {
		value := language.Interpolate(p.args[r.argument], r.evaluate, r.later, &b.d)
		if err := b.budget.Spend(1 + language.TextSize(value.Node)/64); err != nil {
			b.d.Add(p.pos, "%v", err)
			return
		}
		known[r.argument] = value
	}
	decoder := schema.Decoder{Deferred: func(n *yaml.Node) (reflect.Type, bool) { t, ok := r.future[n]; return t, ok }}
	action := p.spec.New(Workspace{})
	decoder.Arguments(known, at, argumentsOf(action))
	out.effect = p.spec.effect(action)
	if repeater, ok := action.(Repeater); ok {
		out.repeat = repeater.Repeat()
	}
	if decoder.Empty() && len(r.future) == 0 && b.d.Len() == before {
		if v, ok := action.(Validator); ok {
			if err := v.Validate(); err != nil {
				decoder.Add(p.pos, "step %q: %v", p.ID, err)
			}
		}
	}
	b.d.Append(&decoder.Diagnostics)
}

// argumentReader evaluates the expressions in the arguments of a step for one host.
type argumentReader struct {
	*builder
	step     *PlannedStep
	host     PlannedHost
	in       language.Scope
	out      *boundStep
	values   map[string]any
	argument string                      // the current one
	pending  *language.Expression        // the last expression, if its type is known, but not its value
	future   map[*yaml.Node]reflect.Type // the types of values that are only known during the run; nil if unknown
}

// evaluate returns the value of an expression. ok is false if there was an error, or if the
// value is only known during the run.
func (r *argumentReader) evaluate(code string, at language.Places) (value any, ok bool) {
	e := r.expression(code, at, r.in)
	r.pending = e
	if e == nil {
		return nil, false
	}
	r.out.exprs[code] = e
	if e.Secret != "" {
		if allowed := secretArguments(r.step.spec); !allowed[r.argument] {
			r.d.Add(at(0), "%s", secretMisuse(r.argument, e.Secret, r.step.Action, allowed))
			r.pending = nil // its type does not matter
			return nil, false
		}
		name := cmp.Or(r.step.On, r.host.Name)
		if h, ok := r.plan.Hosts[name]; ok { // not the controller
			h.GetsSecret = true
			r.plan.Hosts[name] = h
		}
	}
	if !e.Static() {
		return nil, false
	}
	if len(e.Unknown) > 0 || slices.ContainsFunc(e.Vars, func(name string) bool { return r.host.invalid[name] }) {
		r.pending = nil // its type is unknown
		return nil, false
	}
	v, err := r.budget.Evaluate(e, r.values)
	if err != nil {
		r.d.Add(at(0), "expression %q: %s", code, language.Reason(err))
		return nil, false
	}
	if e.Secret != "" {
		r.plan.secrets.add(v)
	}
	// A text that reads the host is usually another one on each host, so comparing it would be wasted.
	if _, isText := v.(string); e.PerHost() && !isText {
		r.out.hostValues = append(r.out.hostValues, evaluated{e, v})
	}
	return v, true
}

// later returns a copy of a value that is only known during the run, and records its type.
func (r *argumentReader) later(v schema.Value) *yaml.Node {
	n := *v.Node
	var t reflect.Type
	switch pieces, open := language.Split(v.Node.Value); {
	case open >= 0: // reported
	case len(pieces) != 1:
		t = reflect.TypeFor[string]()
	case r.pending != nil:
		t = r.pending.Type
	}
	r.future[&n] = t
	return &n
}

// secretArguments returns the names of the arguments that may hold a secret.
func secretArguments(spec Spec) map[string]bool {
	names := map[string]bool{}
	for _, f := range schema.Fields(spec.Arguments()) {
		if f.Secret {
			names[f.Name] = true
		}
	}
	return names
}

// secretMisuse explains why an argument must not hold a secret, and what to do instead.
func secretMisuse(argument, secret, action string, allowed map[string]bool) string {
	text := fmt.Sprintf("%s: %s is secret, but this argument would show it to other users of the host, on the terminal or in the log", argument, secret)
	if len(allowed) == 0 {
		return text + display.Message("; no argument of %s may hold a secret; write it to a file on the host with a write-file step", action)
	}
	return text + fmt.Sprintf("; pass it with %s, or in a file on the host that an earlier step has written that way", strings.Join(slices.Sorted(maps.Keys(allowed)), " or "))
}

// withDefaults returns a step's arguments, with the action's defaults for those that
// are not set.
func withDefaults(s schema.Step, spec Spec) map[string]schema.Value {
	args := map[string]schema.Value{}
	for name, v := range s.With {
		if !v.IsNull() {
			args[name] = v
		}
	}
	near := &yaml.Node{Line: s.Action.Pos.Line, Column: s.Action.Pos.Column}
	for _, f := range schema.Fields(spec.Arguments()) {
		if _, given := args[f.Name]; f.Default != "" && !given {
			args[f.Name] = schema.Value{Node: f.DefaultNode(near), Source: s.Action.Pos.Source}
		}
	}
	return args
}

// action returns the step's action for a host, with arguments evaluated in env. Secrets
// that the arguments contain are added to hidden.
func (s *PlannedStep) action(run, host string, env map[string]any, hidden *secrets, explain func(*language.Expression, error) error) (Action, error) {
	bound := s.bound(host)
	var d schema.Decoder
	var failure error
	args := map[string]schema.Value{}
	secretArgs := secretArguments(s.spec)
	for _, name := range slices.Sorted(maps.Keys(s.args)) {
		v := s.args[name]
		args[name] = language.Interpolate(v, func(code string, _ language.Places) (any, bool) {
			e := bound.exprs[code]
			v, err := e.Eval(env)
			if err == nil && v == nil && len(e.Requires) > 0 {
				err = fmt.Errorf("%s: %q has no value", e.Pos, e.Text)
			}
			switch {
			case e.Secret != "":
				hidden.add(v)
			case err == nil && !e.Static() && !secretArgs[name] && hidden.contains(v): // a command has printed it
				err = fmt.Errorf("arguments: %s", secretMisuse(name, fmt.Sprintf("the value of %q", code), s.Action, secretArgs))
			}
			if err != nil && failure == nil {
				failure = explain(e, err)
			}
			return v, true
		}, func(v schema.Value) *yaml.Node { return v.Node }, &d.Diagnostics)
	}
	if failure != nil {
		return nil, failure
	}
	action := s.spec.New(Workspace{Run: run, Step: s.workspace, On: s.On, secrets: hidden})
	d.Arguments(args, s.pos, argumentsOf(action))
	if err := d.Err(); err != nil {
		return nil, fmt.Errorf("arguments: %v", err)
	}
	if v, ok := action.(Validator); ok {
		if err := v.Validate(); err != nil {
			return nil, fmt.Errorf("arguments: %v", err)
		}
	}
	return action, nil
}
