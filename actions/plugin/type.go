package plugin

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"certbook/schema/display"
)

// property is a JSON Schema, as far as Certbook uses it. Other keywords are ignored.
type property struct {
	Type        string               `json:"type"`
	Description string               `json:"description"`
	Default     json.RawMessage      `json:"default"`
	Examples    json.RawMessage      `json:"examples"`
	Enum        []string             `json:"enum"`
	Minimum     json.Number          `json:"minimum"`
	Maximum     json.Number          `json:"maximum"`
	WriteOnly   bool                 `json:"writeOnly"` // JSON Schema's word for passwords
	Items       *property            `json:"items"`
	Properties  map[string]*property `json:"properties"`
	Required    []string             `json:"required"`
	Additional  json.RawMessage      `json:"additionalProperties"`
}

// structOf returns the struct type for a JSON Schema of an object. Its fields have the tags
// that engine.Action and engine.Spec describe.
func structOf(schema json.RawMessage, reserved ...string) (reflect.Type, error) {
	var p property
	if len(schema) > 0 {
		if err := json.Unmarshal(schema, &p); err != nil {
			return nil, explain(err)
		}
	}
	if p.Type != "" && p.Type != "object" {
		return nil, fmt.Errorf("type: want object, not %s", p.Type)
	}
	for _, name := range reserved {
		if p.Properties[name] != nil {
			return nil, display.Errorf("%s: every step has an output of this name; choose another one", name)
		}
	}
	return p.object()
}

var propertyName = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)

func (p *property) object() (reflect.Type, error) {
	for _, name := range p.Required {
		if p.Properties[name] == nil {
			return nil, fmt.Errorf("required: there is no property %q", name)
		}
	}
	var fields []reflect.StructField
	for _, name := range slices.Sorted(maps.Keys(p.Properties)) {
		one := p.Properties[name]
		if !propertyName.MatchString(name) {
			return nil, fmt.Errorf("%q: want a name of lowercase letters, digits and _", name)
		}
		if one == nil {
			return nil, fmt.Errorf("%s: has no schema", name)
		}
		t, err := one.goType()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		tag, err := one.tag(name, slices.Contains(p.Required, name))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		fields = append(fields, reflect.StructField{Name: fmt.Sprintf("F%d", len(fields)), Type: t, Tag: tag})
	}
	return reflect.StructOf(fields), nil
}

// errInnerSecret refuses secrets that are part of another value, which would be logged.
var errInnerSecret = errors.New("writeOnly: only for an argument or output itself, not for a part of one")

func (p *property) goType() (reflect.Type, error) {
	if p.Enum != nil && p.Type != "string" {
		return nil, errors.New("enum: only a string can have one")
	}
	for _, inner := range append(slices.Collect(maps.Values(p.Properties)), p.Items) {
		if inner != nil && inner.WriteOnly {
			return nil, errInnerSecret
		}
	}
	switch p.Type {
	case "string":
		return reflect.TypeFor[string](), nil
	case "boolean":
		return reflect.TypeFor[bool](), nil
	case "integer":
		return reflect.TypeFor[int](), nil
	case "number":
		return reflect.TypeFor[float64](), nil
	case "array":
		if p.Items == nil {
			return nil, errors.New("items: missing")
		}
		item, err := p.Items.goType()
		if err != nil {
			return nil, fmt.Errorf("items: %w", err)
		}
		return reflect.SliceOf(item), nil
	case "object":
		if p.Properties != nil {
			return p.object()
		}
		var item property
		if json.Unmarshal(p.Additional, &item) != nil { // true, or missing
			return reflect.TypeFor[map[string]any](), nil
		}
		if item.WriteOnly {
			return nil, errInnerSecret
		}
		value, err := item.goType()
		if err != nil {
			return nil, fmt.Errorf("additionalProperties: %w", err)
		}
		return reflect.MapOf(reflect.TypeFor[string](), value), nil
	}
	return nil, fmt.Errorf("type: want string, boolean, integer, number, array or object, not %q", p.Type)
}

// tag returns the tags of the field for a property: those of an argument, and those of an output.
func (p *property) tag(name string, required bool) (reflect.StructTag, error) {
	var tags []string
	add := func(key, value string) {
		if value != "" {
			tags = append(tags, fmt.Sprintf("%s:%q", key, value))
		}
	}
	for _, key := range []string{"yaml", "json", "expr"} {
		add(key, name)
	}
	var text string
	if json.Unmarshal(p.Default, &text) == nil {
		plain, err := yaml.Marshal(text) // without quotes, if it needs none
		if err != nil {
			return "", fmt.Errorf("default: %w", err)
		}
		add("default", strings.TrimSpace(string(plain)))
	} else {
		add("default", string(p.Default)) // JSON is YAML
	}
	if strings.Contains(strings.Join(p.Enum, ""), "|") {
		return "", errors.New("enum: a value cannot contain |")
	}
	add("examples", string(p.Examples))
	add("doc", p.Description)
	add("enum", strings.Join(p.Enum, "|"))
	add("min", p.Minimum.String())
	add("max", p.Maximum.String())
	if required {
		add("required", "true")
	}
	if p.WriteOnly {
		if p.Type != "string" {
			return "", errors.New("writeOnly: only for a string")
		}
		add("secret", "true")
	}
	return reflect.StructTag(strings.Join(tags, " ")), nil
}

// explain returns an error of encoding/json in the words of somebody who writes JSON.
func explain(err error) error {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("%s: cannot be a JSON %s", cmp.Or(wrong.Field, "this"), wrong.Value)
	}
	return errors.New(strings.TrimPrefix(err.Error(), "json: "))
}
