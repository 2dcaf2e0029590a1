package schema

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	"gopkg.in/yaml.v3"
)

// Field is a key of a document's mapping, or an argument of an action, as described by
// the tags of a Go struct field.
type Field struct {
	Name     string // the key
	Doc      string // one sentence
	Default  string // as written in YAML; "" for none
	Examples string // a YAML list of values, for editors; "" for none
	Enum     []string
	Min, Max string // limits of a number, inclusive; "" for none
	Required bool
	Secret   bool // may hold a secret: the value is never part of a command line or a message
	Command  bool // the list is a program and its arguments
	Type     reflect.Type

	index       []int      // for reflect.Value.FieldByIndex
	defaultNode *yaml.Node // the parsed Default; nil if there is none
}

// fieldCache contains the fields of the types for which Fields was called.
var fieldCache sync.Map

// Fields returns the fields of a struct type that have a yaml tag, in order, including
// those of embedded structs. The caller must not modify the slice.
func Fields(t reflect.Type) []Field {
	if list, ok := fieldCache.Load(t); ok {
		return list.([]Field)
	}
	list := readFields(t)
	fieldCache.Store(t, list)
	return list
}

// readFields is Fields without the cache.
func readFields(t reflect.Type) []Field {
	var list []Field
	for i := range t.NumField() {
		structField := t.Field(i)
		if structField.Anonymous && structField.Type.Kind() == reflect.Struct {
			for _, f := range readFields(structField.Type) {
				f.index = append([]int{i}, f.index...)
				list = append(list, f)
			}
			continue
		}
		name, _, _ := strings.Cut(structField.Tag.Get("yaml"), ",")
		if name == "" || name == "-" {
			continue
		}
		f := Field{
			Name:     name,
			Doc:      structField.Tag.Get("doc"),
			Default:  structField.Tag.Get("default"),
			Examples: structField.Tag.Get("examples"),
			Min:      structField.Tag.Get("min"),
			Max:      structField.Tag.Get("max"),
			Required: structField.Tag.Get("required") == "true",
			Secret:   structField.Tag.Get("secret") == "true",
			Command:  structField.Tag.Get("command") == "true",
			Type:     structField.Type,
			index:    []int{i},
		}
		if f.Default != "" {
			f.defaultNode = parseTagValue(f.Default)
		}
		if e := structField.Tag.Get("enum"); e != "" {
			f.Enum = strings.Split(e, "|")
		}
		list = append(list, f)
	}
	return list
}

func fieldNames(fields []Field) []string {
	names := make([]string, len(fields))
	for i, f := range fields {
		names[i] = f.Name
	}
	return names
}

func anyRequired(fields []Field) bool {
	return slices.ContainsFunc(fields, func(f Field) bool { return f.Required })
}

// DefaultNode returns the default as a node with the position of near.
func (f Field) DefaultNode(near *yaml.Node) *yaml.Node { return copyAt(f.defaultNode, near) }

// parseTagValue parses the YAML in the tag default or examples. What is not YAML is taken as text.
func parseTagValue(text string) *yaml.Node {
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil || len(doc.Content) == 0 {
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	}
	return doc.Content[0]
}

// copyAt returns a copy of a node, at the position of near unless that is nil.
func copyAt(n, near *yaml.Node) *yaml.Node {
	out := *n
	if near != nil {
		out.Line, out.Column = near.Line, near.Column
	}
	out.Content = nil
	for _, c := range n.Content {
		out.Content = append(out.Content, copyAt(c, near))
	}
	return &out
}

// TypeName returns the name of the field's type as used in documents.
func (f Field) TypeName() string {
	switch f.Type.Kind() {
	case reflect.Slice:
		item := strings.TrimPrefix(strings.TrimPrefix(typeName(f.Type.Elem()), "a "), "whole ")
		if item == "mapping" {
			item = "mappings"
		}
		return "list of " + item
	case reflect.Map:
		return "mapping"
	}
	return strings.TrimPrefix(typeName(f.Type), "a ")
}
