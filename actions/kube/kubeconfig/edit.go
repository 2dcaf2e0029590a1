package kubeconfig

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"certbook/actions/kube/input"

	"gopkg.in/yaml.v3"
)

// edit is a change to a mapping of scalars: keys to set, in order, and keys to remove.
type edit struct {
	set    []pair
	remove []string
}

type pair struct{ key, value string }

// locate finds the mapping to edit in a parsed document.
type locate func(root *yaml.Node) (*yaml.Node, error)

// apply changes only one mapping of a document. The text itself is edited, which preserves comments, order and layout,
// and the result is verified by parsing it. If the text is too unusual for that, the edited tree is written, which
// preserves comments and order, but not the layout.
func apply(data []byte, find locate, e edit) ([]byte, error) {
	if _, err := kubeconfigRoot(data); err != nil {
		return nil, err
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(data, &doc); err != nil {
		return nil, input.SyntaxError(err)
	}
	if docs, err := input.ParseDocs(data, 2); err != nil || len(docs) != 1 || aliased(&doc) {
		return nil, errors.New("kubeconfig: several documents or YAML aliases: cannot be edited safely")
	}
	want := doc.Content[0]
	m, err := find(want)
	if err != nil {
		return nil, err
	}
	e.node(m)
	if out, ok := spliced(data, find, e); ok {
		if got, err := kubeconfigRoot(out); err == nil && equal(got, want) {
			return out, nil
		}
	}
	var buf bytes.Buffer
	enc := yaml.NewEncoder(&buf)
	enc.SetIndent(2)
	if err := enc.Encode(&doc); err != nil {
		return nil, input.SyntaxError(err)
	}
	out := buf.Bytes()
	if got, err := kubeconfigRoot(out); err != nil || !equal(got, want) {
		return nil, fmt.Errorf("kubeconfig: line %d: this entry is written in a way that cannot be edited safely", m.Line)
	}
	return out, nil
}

// aliased reports whether a document uses YAML aliases, with which an edit could change
// several entries.
func aliased(n *yaml.Node) bool {
	return n.Kind == yaml.AliasNode || slices.ContainsFunc(n.Content, aliased)
}

// node applies the edit to the tree.
func (e edit) node(m *yaml.Node) {
	for _, key := range e.remove {
		for i := 0; i < len(m.Content); i += 2 {
			if m.Content[i].Value == key {
				m.Content = append(m.Content[:i:i], m.Content[i+2:]...)
				break
			}
		}
	}
	for _, p := range e.set {
		v := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: p.value}
		if k, old := input.Entry(m, p.key); k != nil {
			v.Style, v.LineComment = old.Style&^(yaml.LiteralStyle|yaml.FoldedStyle|yaml.TaggedStyle), old.LineComment
			*old = *v
			continue
		}
		if m.Style&yaml.FlowStyle != 0 {
			v.Style = yaml.DoubleQuotedStyle
		}
		k := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: p.key, Style: v.Style}
		m.Content = append(m.Content, k, v)
	}
}

// spliced applies the edit to the text, one key at a time.
func spliced(data []byte, find locate, e edit) ([]byte, bool) {
	if bytes.ContainsAny(data, "\u0085\u2028\u2029") || bytes.Contains(bytes.ReplaceAll(data, []byte("\r\n"), nil), []byte("\r")) {
		return nil, false // line breaks that only YAML recognizes
	}
	step := func(change func(s source, m *yaml.Node) ([]byte, bool)) bool {
		root, err := input.ParseYAML(data)
		if err != nil {
			return false
		}
		m, err := find(root)
		if err != nil {
			return false
		}
		out, ok := change(newSource(data), m)
		data = out
		return ok
	}
	for _, p := range slices.Backward(e.set) { // each is inserted at the front
		if !step(func(s source, m *yaml.Node) ([]byte, bool) { return s.set(m, p) }) {
			return nil, false
		}
	}
	for _, key := range e.remove {
		if !step(func(s source, m *yaml.Node) ([]byte, bool) { return s.remove(m, key) }) {
			return nil, false
		}
	}
	return data, true
}

// equal compares the values of two documents, ignoring the order of keys, style and
// comments.
func equal(a, b *yaml.Node) bool {
	a, b = input.Deref(a), input.Deref(b)
	if a == nil || b == nil {
		return a == b
	}
	if a.Kind != b.Kind || len(a.Content) != len(b.Content) {
		return false
	}
	switch a.Kind {
	case yaml.ScalarNode:
		return a.Value == b.Value && a.ShortTag() == b.ShortTag()
	case yaml.MappingNode:
		for i := 0; i < len(a.Content); i += 2 {
			// Complex keys have no Value and cannot be found.
			k, v := input.Entry(b, a.Content[i].Value)
			if k == nil || a.Content[i].Kind != yaml.ScalarNode || !equal(a.Content[i+1], v) {
				return false
			}
		}
		return true
	}
	for i := range a.Content {
		if !equal(a.Content[i], b.Content[i]) {
			return false
		}
	}
	return true
}
