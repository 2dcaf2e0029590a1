package schema

import (
	"reflect"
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

	index []int
	node  *yaml.Node // of Default; nil if there is none
}

// fieldCache contains the fields of the types for which Fields was called.
var fieldCache sync.Map

// Fields returns the fields of a struct type that have a yaml tag, in order, including
// those of embedded structs. The caller must not modify the slice.
func Fields(t reflect.Type) []Field {
	if list, ok := fieldCache.Load(t); ok {
		return list.([]Field)
	}
	list := fields(t)
	fieldCache.Store(t, list)
	return list
}

func fields(t reflect.Type) []Field {
	var list []Field
	for i := range t.NumField() {
		sf := t.Field(i)
		if sf.Anonymous && sf.Type.Kind() == reflect.Struct {
			for _, f := range fields(sf.Type) {
				f.index = append([]int{i}, f.index...)
				list = append(list, f)
			}
			continue
		}
		name, _, _ := strings.Cut(sf.Tag.Get("yaml"), ",")
		if name == "" || name == "-" {
			continue
		}
		f := Field{
			Name:     name,
			Doc:      sf.Tag.Get("doc"),
			Default:  sf.Tag.Get("default"),
			Examples: sf.Tag.Get("examples"),
			Min:      sf.Tag.Get("min"),
			Max:      sf.Tag.Get("max"),
			Required: sf.Tag.Get("required") == "true",
			Secret:   sf.Tag.Get("secret") == "true",
			Command:  sf.Tag.Get("command") == "true",
			Type:     sf.Type,
			index:    []int{i},
		}
		if f.Default != "" {
			f.node = parseDefault(f.Default)
		}
		if e := sf.Tag.Get("enum"); e != "" {
			f.Enum = strings.Split(e, "|")
		}
		list = append(list, f)
	}
	return list
}

// DefaultNode returns the default as a node with the position of near.
func (f Field) DefaultNode(near *yaml.Node) *yaml.Node { return placed(f.node, near) }

func parseDefault(text string) *yaml.Node {
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil || len(doc.Content) == 0 {
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	}
	return doc.Content[0]
}

// placed returns a copy of a node, at the position of near unless that is nil.
func placed(n, near *yaml.Node) *yaml.Node {
	out := *n
	if near != nil {
		out.Line, out.Column = near.Line, near.Column
	}
	out.Content = nil
	for _, c := range n.Content {
		out.Content = append(out.Content, placed(c, near))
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
