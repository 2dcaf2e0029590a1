package schema

import (
	"strings"

	"gopkg.in/yaml.v3"
)

// Literal returns a value that comes from a program, not from a document: a text, a
// number, a boolean, or a list or map of these. ${ in it is plain text. Error messages
// show from instead of a position.
func Literal(v any, from string) Value {
	var n yaml.Node
	_ = n.Encode(v) // Encode only fails for other types than those above.
	escapeExpressions(&n)
	return Value{Node: &n, Source: &Source{Name: from, Flag: true}}
}

// escapeExpressions writes each ${ as $${, so that it begins no expression.
func escapeExpressions(n *yaml.Node) {
	n.Value = strings.ReplaceAll(n.Value, "${", "$${")
	for _, c := range n.Content {
		escapeExpressions(c)
	}
}
