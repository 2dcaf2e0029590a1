package schema

import (
	"bytes"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"gopkg.in/yaml.v3"
)

// YAML returns the inventory as a document for ParseInventory.
func (inv *Inventory) YAML() ([]byte, error) {
	var b bytes.Buffer
	enc := yaml.NewEncoder(&b)
	enc.SetIndent(2)
	doc := toNode(reflect.ValueOf(inv).Elem())
	for _, section := range doc.Content {
		for _, entry := range section.Content {
			entry.Style |= yaml.FlowStyle // Each host and each group gets one line.
		}
	}
	if err := enc.Encode(doc); err != nil {
		return nil, err
	}
	return b.Bytes(), enc.Close()
}

// toNode is the reverse of Decoder.Decode.
func toNode(v reflect.Value) *yaml.Node {
	switch x := v.Interface().(type) {
	case Text:
		return scalarNode("!!str", x.Value)
	case Value:
		return withoutStyle(x.Node)
	case *Duration:
		return scalarNode("!!str", x.String())
	}
	switch v.Kind() {
	case reflect.Struct:
		return structNode(v)
	case reflect.Map:
		return mapNode(v)
	case reflect.Slice:
		return listNode(v)
	case reflect.Int:
		return scalarNode("!!int", strconv.FormatInt(v.Int(), 10))
	}
	return scalarNode("!!str", v.String())
}

// structNode returns a mapping with those fields of a struct that somebody has set.
func structNode(v reflect.Value) *yaml.Node {
	mapping := &yaml.Node{Kind: yaml.MappingNode}
	for _, f := range Fields(v.Type()) {
		value := v.FieldByIndex(f.index)
		if isUnset(value) || hasDefaultValue(value, f) {
			continue
		}
		node := toNode(value)
		if node.Kind == yaml.MappingNode && len(node.Content) == 0 { // Nothing is set in this map or inner struct.
			continue
		}
		mapping.Content = append(mapping.Content, scalarNode("!!str", f.Name), node)
	}
	return mapping
}

// isUnset reports whether a field has no value. An empty list is a value, because it overrides the list of a group.
func isUnset(value reflect.Value) bool {
	if text, isText := reflect.TypeAssert[Text](value); isText {
		return text.Value == "" // An empty text may still have a position.
	}
	return value.IsZero()
}

// hasDefaultValue reports whether a field has the text that it would also get without its key.
func hasDefaultValue(value reflect.Value, f Field) bool {
	return value.Kind() == reflect.String && value.String() == f.Default
}

// mapNode returns a mapping with the entries of a map, sorted by their keys.
func mapNode(v reflect.Value) *yaml.Node {
	mapping := &yaml.Node{Kind: yaml.MappingNode}
	keys := v.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
	for _, key := range keys {
		mapping.Content = append(mapping.Content, scalarNode("!!str", key.String()), toNode(v.MapIndex(key)))
	}
	return mapping
}

func listNode(v reflect.Value) *yaml.Node {
	list := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	for i := range v.Len() {
		list.Content = append(list.Content, toNode(v.Index(i)))
	}
	return list
}

func scalarNode(tag, text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: tag, Value: text}
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		n.Style = yaml.DoubleQuotedStyle // Only this style has escapes.
	}
	return n
}

// withoutStyle returns a copy of a node without comments and style.
func withoutStyle(n *yaml.Node) *yaml.Node {
	out := scalarNode(n.Tag, n.Value)
	out.Kind = n.Kind
	for i, child := range n.Content {
		out.Content = append(out.Content, withoutStyle(child))
		if isKey(n, i) {
			out.Content[i].Tag = "!!str"
		}
	}
	return out
}
