package schema

import (
	"reflect"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// Wherever a list is wanted, a single value stands for a list with that one item.

// Items returns the items of a list. A single value is its own only item, and null has none.
func (v Value) Items() []Value {
	if v.IsNull() {
		return nil
	}
	if v.Node.Kind != yaml.SequenceNode {
		return []Value{v}
	}
	items := make([]Value, len(v.Node.Content))
	for i, node := range v.Node.Content {
		items[i] = Value{Node: node, Source: v.Source}
	}
	return items
}

// listItems returns the items of a list of the given type. A value that is neither a list nor clearly one
// such item is an error.
func (d *Decoder) listItems(v Value, item reflect.Type) (items []Value, ok bool) {
	switch {
	case v.Node.Kind == yaml.SequenceNode:
	case !v.canBeItem(item):
		d.Add(v.Pos(), "want a list, not %s", kindName(v.Node))
		return nil, false
	case v.mayBeSeveral():
		d.Add(v.Pos(), `want a list or one value, not %q; write several values as [a, b], and one with a comma as ["a,b"]`,
			v.Source.shown(v.Node.Value))
		return nil, false
	}
	return v.Items(), true
}

// canBeItem reports whether a value that is no list has the form of an item of the given type. Whoever
// writes true, false or an empty text does not mean an item.
func (v Value) canBeItem(item reflect.Type) bool {
	if v.Node.Kind == yaml.ScalarNode {
		isEmpty := v.IsNull() || v.Node.Value == ""
		isBoolean := v.Node.Tag == "!!bool"
		return !isEmpty && !isBoolean && !isMapping(item)
	}
	if item == reflect.TypeFor[Value]() || item.Kind() == reflect.Map {
		return len(v.Node.Content) > 0
	}
	// A mapping without any key of an item is more likely a mapping of names to items.
	return isMapping(item) && slices.ContainsFunc(fieldNames(Fields(item)), v.has)
}

// isMapping reports whether documents write a value of the type as a mapping.
func isMapping(t reflect.Type) bool { return typeName(t) == "a mapping" }

// mayBeSeveral reports whether a text looks like an attempt to write a list.
func (v Value) mayBeSeveral() bool {
	text := v.Node.Value
	if strings.Contains(text, "${") {
		return false // The value of the expression is judged later.
	}
	unclosed := strings.HasPrefix(text, "[") && !strings.Contains(text, "]")
	return unclosed || strings.Contains(text, ",")
}

// refuseCommandLine reports a text with spaces in the place of a program and its arguments. As a single
// value it would be the name of a program, and the step would only fail during the run.
func (d *Decoder) refuseCommandLine(v Value, f Field) bool {
	if !f.Command || v.Node.Kind != yaml.ScalarNode || d.isDeferred(v.Node) {
		return false
	}
	if len(strings.Fields(v.Node.Value)) < 2 {
		return false
	}
	d.Add(v.Pos(), "want a list, not a command line; write [PROGRAM, ARGUMENT, ...], or [sh, -c, 'COMMAND LINE'] for a shell")
	return true
}
