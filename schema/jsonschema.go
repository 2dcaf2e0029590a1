package schema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"certbook/schema/display"
)

// Kinds of documents.
const (
	KindPlaybook  = "playbook"
	KindOverlay   = "overlay"
	KindInventory = "inventory"
	KindSecrets   = "secrets"
	KindSteps     = "steps"
	KindFleet     = "fleet"
)

// ActionDoc describes an action to the JSON Schemas.
type ActionDoc struct {
	Name    string
	Summary string       // one line
	Args    reflect.Type // the struct whose tagged fields are the arguments
}

// JSONSchema returns the draft-07 JSON Schema of a kind of document, for editors. The text is
// indented, ends with a newline, and is the same for the same input. The schema accepts
// everything that the parser and the compiler accept.
func JSONSchema(kind string, actions []ActionDoc) ([]byte, error) {
	top, ok := map[string]reflect.Type{
		KindPlaybook:  reflect.TypeFor[Playbook](),
		KindOverlay:   reflect.TypeFor[Overlay](),
		KindInventory: reflect.TypeFor[Inventory](),
		KindSecrets:   reflect.TypeFor[Secrets](),
		KindSteps:     reflect.TypeFor[StepFile](),
		KindFleet:     reflect.TypeFor[Fleet](),
	}[kind]
	if !ok {
		return nil, display.Errorf("unknown kind of document %q; want %s, %s, %s, %s, %s or %s",
			kind, KindPlaybook, KindOverlay, KindSteps, KindInventory, KindFleet, KindSecrets)
	}
	g := generator{actions: slices.Clone(actions), names: map[structUse]string{}}
	slices.SortFunc(g.actions, func(a, b ActionDoc) int { return strings.Compare(a.Name, b.Name) })
	root := g.object(top)
	// Editors would repeat a title above the description of every key.
	root.Description = "Certbook " + kind
	root.Schema = "http://json-schema.org/draft-07/schema#"
	root.Definitions = g.definitions
	slices.SortFunc(root.Definitions, func(a, b member) int { return strings.Compare(a.name, b.name) })
	return encodeJSON(root, "  ")
}

// jsonSchema is a JSON Schema with its keywords in a readable order.
type jsonSchema struct {
	Schema        string        `json:"$schema,omitempty"`
	Title         string        `json:"title,omitempty"`
	Description   string        `json:"description,omitempty"`
	Ref           string        `json:"$ref,omitempty"`
	Type          any           `json:"type,omitempty"` // a name or a list of names
	Const         any           `json:"const,omitempty"`
	Enum          []string      `json:"enum,omitempty"`
	EnumDocs      []string      `json:"enumDescriptions,omitempty"` // for editors, no part of draft-07
	Pattern       string        `json:"pattern,omitempty"`
	ErrorMessage  string        `json:"errorMessage,omitempty"` // for editors, no part of draft-07
	Minimum       json.Number   `json:"minimum,omitempty"`
	Maximum       json.Number   `json:"maximum,omitempty"`
	Default       any           `json:"default,omitempty"`
	Examples      []any         `json:"examples,omitempty"`
	MinItems      int           `json:"minItems,omitempty"`
	Items         *jsonSchema   `json:"items,omitempty"`
	MinProperties int           `json:"minProperties,omitempty"`
	Names         *jsonSchema   `json:"propertyNames,omitempty"`
	Properties    members       `json:"properties,omitempty"`
	Required      []string      `json:"required,omitempty"`
	Additional    any           `json:"additionalProperties,omitempty"` // false or a schema
	AllOf         []*jsonSchema `json:"allOf,omitempty"`
	AnyOf         []*jsonSchema `json:"anyOf,omitempty"`
	OneOf         []*jsonSchema `json:"oneOf,omitempty"`
	Not           *jsonSchema   `json:"not,omitempty"`
	If            *jsonSchema   `json:"if,omitempty"`
	Then          *jsonSchema   `json:"then,omitempty"`
	Else          *jsonSchema   `json:"else,omitempty"`
	Definitions   members       `json:"definitions,omitempty"`
}

// members is a JSON object whose members keep their order.
type members []member

type member struct {
	name   string
	schema *jsonSchema
}

// MarshalJSON implements json.Marshaler.
func (m members) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	b.WriteByte('{')
	for i, one := range m {
		if i > 0 {
			b.WriteByte(',')
		}
		name, err := encodeJSON(one.name, "")
		if err != nil {
			return nil, err
		}
		value, err := encodeJSON(one.schema, "")
		if err != nil {
			return nil, err
		}
		b.Write(bytes.TrimSpace(name))
		b.WriteByte(':')
		b.Write(bytes.TrimSpace(value))
	}
	b.WriteByte('}')
	return b.Bytes(), nil
}

func encodeJSON(v any, indent string) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", indent)
	if err := e.Encode(v); err != nil {
		return nil, fmt.Errorf("json schema: %v", err)
	}
	return b.Bytes(), nil
}

// defaultValue returns a field's default as a JSON value, nil for none.
func (f Field) defaultValue() any {
	if f.Default == "" {
		return nil
	}
	return f.jsonValue(f.DefaultNode(nil))
}

// examples returns a field's examples as JSON values.
func (f Field) examples() []any {
	if f.Examples == "" {
		return nil
	}
	var list []any
	for _, n := range parseTagValue(f.Examples).Content {
		list = append(list, f.jsonValue(n))
	}
	return list
}

// jsonValue returns a value of the field. Text and durations stay as they are written.
func (f Field) jsonValue(n *yaml.Node) any {
	kind := typeName(f.Type)
	isWrittenAsText := kind == "a duration" || kind == "text"
	if n.Kind == yaml.ScalarNode && isWrittenAsText {
		return n.Value
	}
	var v any
	if err := n.Decode(&v); err != nil {
		return n.Value
	}
	return v
}
