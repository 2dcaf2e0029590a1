package schema

import (
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"
)

// Variable is a variable that a playbook declares. In YAML it is either a mapping with
// these keys, or only the default value.
type Variable struct {
	Default Value  `yaml:"default" examples:"[30d, [ops, deploy]]" doc:"the value if no overlay, inventory or --set defines one; without a default, one of them must"`
	Type    string `yaml:"type" enum:"text|number|boolean|duration|list|mapping" doc:"the type of the value; by default that of the default value"`
	About   string `yaml:"about" doc:"what it is for, in one sentence"`

	Declared Pos // where the playbook declares it; zero if an overlay added it
}

func (o *Variable) unmarshal(d *Decoder, v Value) {
	o.Declared = v.Pos()
	if isDeclaration(v) {
		before := d.Len()
		d.decodeStruct(v, reflect.ValueOf(o).Elem())
		if d.Len() > before && !o.HasDefault() {
			d.list[before].Hint = "if this mapping is the value, write {default: {...}}"
		}
		return
	}
	o.Default.unmarshal(d, v)
}

// isDeclaration reports whether a value is a mapping with keys of a Variable, and no others except
// misspellings of these.
func isDeclaration(v Value) bool {
	known := fieldNames(Fields(reflect.TypeFor[Variable]()))
	hasKnownKey := false
	for key := range v.pairs() {
		given := key.Node.Value
		resembles := func(name string) bool { return len(given) <= len(name)+1 && distance(given, name) <= 1 }
		switch {
		case slices.Contains(known, given):
			hasKnownKey = true
		case !slices.ContainsFunc(known, resembles):
			return false
		}
	}
	return hasKnownKey
}

// Bare reports whether the variable is written as {}. That is an empty mapping, and also a declaration
// that allows any type.
func (o Variable) Bare() bool {
	if !o.HasDefault() {
		return false
	}
	isEmptyMapping := o.Default.Node.Kind == yaml.MappingNode && len(o.Default.Node.Content) == 0
	isWholeDeclaration := o.Default.Pos() == o.Declared // The positions differ in {default: {}}, and for the value of an overlay.
	return isEmptyMapping && isWholeDeclaration
}

// HasDefault reports whether the variable has a default value.
func (o Variable) HasDefault() bool { return o.Default.Node != nil }

// Kind returns the type that values must have: the declared one, otherwise that of the
// default, and "" if any type is allowed.
func (o Variable) Kind() string {
	if o.Type != "" || !o.HasDefault() {
		return o.Type
	}
	hasExpression := strings.Contains(o.Default.Node.Value, "${")
	if hasExpression || o.Bare() {
		return ""
	}
	switch o.Default.Plain().(type) {
	case string:
		return "text"
	case int, float64:
		return "number"
	case bool:
		return "boolean"
	case []any:
		return "list"
	case map[string]any:
		return "mapping"
	}
	return ""
}

// IsEmptyList reports whether the variable is a list, and has no items by default.
func (o Variable) IsEmptyList() bool {
	return o.Kind() == "list" && o.HasDefault() && len(o.Default.Items()) == 0
}

// Read returns a value like Plain, but in the given kind: if text is expected, 0644 is
// text. Values of another kind are errors.
func (d *Decoder) Read(v Value, kind string) any {
	switch kind {
	case "text":
		var text string
		d.Decode(v, &text)
		return text
	case "duration":
		var span Duration
		d.Decode(v, &span)
		return v.Node.Value
	case "boolean":
		var yes bool
		d.Decode(v, &yes)
		return yes
	case "number":
		var n int
		if v.Node.Tag == "!!int" {
			d.Decode(v, &n)
			return n
		}
		var x float64
		d.Decode(v, &x)
		return x
	case "list":
		var list []Value
		d.Decode(v, &list)
		if v.Node.Kind != yaml.SequenceNode && len(list) == 1 {
			return []any{v.Plain()}
		}
	case "mapping":
		var m map[string]Value
		d.Decode(v, &m)
	}
	return v.Plain()
}

// Plain returns the value as a string, int, float64, bool, nil, []any or
// map[string]any. A scalar is a number or a boolean only if it is written as it would
// be printed. Everything else is text: the mode 0644, the version 1.30, a serial number
// of 23 digits.
func (v Value) Plain() any { return v.convert(plainScalar) }

// convert returns lists as []any, mappings as map[string]any, and each scalar as a function reads it.
func (v Value) convert(scalar func(*yaml.Node) any) any {
	n := v.Node
	switch n.Kind {
	case yaml.SequenceNode:
		list := make([]any, len(n.Content))
		for i, c := range n.Content {
			list[i] = Value{Node: c, Source: v.Source}.convert(scalar)
		}
		return list
	case yaml.MappingNode:
		m := make(map[string]any, len(n.Content)/2)
		for key, value := range v.pairs() {
			m[key.Node.Value] = value.convert(scalar)
		}
		return m
	}
	return scalar(n)
}

// jsonScalar reads a scalar for another program. True is a boolean there, and 1.0 is a number with these digits.
// What JSON cannot write as a number, such as 0644, stays a text.
func jsonScalar(n *yaml.Node) any {
	switch isNumber := n.Tag == "!!int" || n.Tag == "!!float"; {
	case n.Tag == "!!bool":
		return strings.EqualFold(n.Value, "true")
	case isNumber && json.Valid([]byte(n.Value)):
		return json.Number(n.Value)
	}
	return plainScalar(n)
}

func plainScalar(n *yaml.Node) any {
	switch n.Tag {
	case "!!null":
		return nil
	case "!!bool":
		if n.Value == "true" || n.Value == "false" {
			return n.Value == "true"
		}
	case "!!int":
		if x, err := strconv.Atoi(n.Value); err == nil && strconv.Itoa(x) == n.Value {
			return x
		}
	case "!!float":
		if x, err := strconv.ParseFloat(n.Value, 64); err == nil && FloatText(x) == n.Value {
			return x
		}
	}
	return n.Value
}

// FloatText returns the printed form of a number with a fraction.
func FloatText(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }
