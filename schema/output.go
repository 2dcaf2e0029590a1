package schema

import (
	"reflect"
	"slices"
	"strings"
	"time"
)

// OutputSchema returns the draft-07 JSON Schema of the output of -o json: one of the
// shapes, which are structs whose fields have json and doc tags, and optionally enum and examples.
func OutputSchema(title string, shapes ...reflect.Type) ([]byte, error) {
	o := outputs{names: map[reflect.Type]string{}}
	root := &jsonSchema{Schema: "http://json-schema.org/draft-07/schema#", Title: title}
	for _, t := range shapes {
		root.AnyOf = append(root.AnyOf, o.schemaOf(t))
	}
	slices.SortFunc(o.definitions, func(a, b member) int { return strings.Compare(a.name, b.name) })
	root.Definitions = o.definitions
	return encodeJSON(root, "  ")
}

// outputs generates the schemas of Go types as encoded by encoding/json.
type outputs struct {
	definitions members
	names       map[reflect.Type]string // the names of the structs among the definitions
}

func (o *outputs) schemaOf(t reflect.Type) *jsonSchema {
	if t == reflect.TypeFor[time.Time]() {
		return &jsonSchema{Type: "string", Pattern: `^[0-9-]+T[0-9:.]+(Z|[+-][0-9:]+)$`, Examples: []any{"2026-11-24T08:00:00Z"}}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return o.schemaOf(t.Elem())
	case reflect.String:
		return &jsonSchema{Type: "string"}
	case reflect.Bool:
		return &jsonSchema{Type: "boolean"}
	case reflect.Float64:
		return &jsonSchema{Type: "number"}
	case reflect.Slice:
		return &jsonSchema{Type: []string{"array", "null"}, Items: o.schemaOf(t.Elem())}
	case reflect.Map:
		return &jsonSchema{Type: []string{"object", "null"}, Additional: o.schemaOf(t.Elem())}
	case reflect.Struct:
		return o.object(t)
	case reflect.Interface:
		return &jsonSchema{}
	}
	return &jsonSchema{Type: "integer"}
}

// object returns a reference to the schema of a struct, and adds that schema to the definitions when it is first used.
func (o *outputs) object(t reflect.Type) *jsonSchema {
	if name, isDefined := o.names[t]; isDefined {
		return &jsonSchema{Ref: "#/definitions/" + name}
	}
	definition := t.Name()
	if slices.ContainsFunc(o.definitions, func(m member) bool { return m.name == definition }) { // Another package has such a type, too.
		definition = t.String()
	}
	o.names[t] = definition
	s := &jsonSchema{Type: "object", Additional: false}
	o.definitions = append(o.definitions, member{definition, s}) // The definition comes first, because the fields may refer to it.
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name == "" || name == "-" {
			continue
		}
		field := o.schemaOf(f.Type)
		if field.Ref != "" { // Draft-07 ignores keywords next to $ref.
			field = &jsonSchema{AllOf: []*jsonSchema{field}}
		}
		field.Description = f.Tag.Get("doc")
		if examples := (Field{Type: f.Type, Examples: f.Tag.Get("examples")}).examples(); examples != nil {
			field.Examples = examples
		}
		if enum := f.Tag.Get("enum"); enum != "" {
			field.Enum = strings.Split(enum, "|")
		}
		s.Properties = append(s.Properties, member{name, field})
		if !strings.Contains(options, "omit") {
			s.Required = append(s.Required, name)
		}
	}
	return &jsonSchema{Ref: "#/definitions/" + definition}
}
