package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/stretchr/testify/require"
)

// TestSchemasExplainEveryKey checks that the schemas describe each key, and have correct examples
// of the values that are not obvious.
func TestSchemasExplainEveryKey(t *testing.T) {
	for _, kind := range schemaKinds {
		code, text, _ := certbook(t, "schema", "--no-plugins", kind)
		require.Zero(t, code)
		var doc map[string]any
		require.NoError(t, json.Unmarshal([]byte(text), &doc))
		properties, values := map[string]any{}, map[string][]any{}
		eachProperty(doc, "", func(pointer string, property map[string]any) {
			require.NotEmpty(t, property["description"], "%s: add the tag doc to the field of %s", kind, pointer)
			examples, _ := property["examples"].([]any)
			require.False(t, len(examples) == 0 && needsExample(kind, pointer, property), "%s: add the tag examples to the field of %s", kind, pointer)
			properties[pointer], values[pointer] = property, examples
		})
		data, err := json.Marshal(map[string]any{"$schema": doc["$schema"], "definitions": doc["definitions"], "properties": properties})
		require.NoError(t, err)
		var all jsonschema.Schema
		require.NoError(t, json.Unmarshal(data, &all))
		s, err := all.Resolve(nil)
		require.NoError(t, err)
		for pointer, examples := range values {
			for _, example := range examples {
				require.NoError(t, s.Validate(map[string]any{pointer: example}), "%s: %s", kind, pointer)
			}
		}
	}
}

// eachProperty calls f with each property that a schema defines, and its JSON pointer.
func eachProperty(schema map[string]any, pointer string, f func(pointer string, property map[string]any)) {
	for keyword, value := range schema {
		at := pointer + "/" + keyword
		switch value := value.(type) {
		case map[string]any:
			switch keyword {
			case "properties", "definitions":
				for name, one := range value {
					if keyword == "properties" {
						f(at+"/"+name, one.(map[string]any))
					}
					eachProperty(one.(map[string]any), at+"/"+name, f)
				}
			case "items", "additionalProperties":
				eachProperty(value, at, f)
			}
		case []any:
			if slices.Contains([]string{"allOf", "anyOf"}, keyword) {
				for i, one := range value {
					if one := one.(map[string]any); one["if"] == nil { // not what a certain action adds to a step
						eachProperty(one, fmt.Sprint(at, "/", i), f)
					}
				}
			}
		}
	}
}

// needsExample reports whether a value is not obvious from its description: most texts that
// people write, lists, mappings with any keys, and times.
func needsExample(kind, pointer string, property map[string]any) bool {
	if property["default"] != nil || property["const"] != nil {
		return false
	}
	for _, keyword := range []string{"allOf", "anyOf"} {
		if list, ok := property[keyword].([]any); ok {
			return needsExample(kind, pointer, list[0].(map[string]any))
		}
	}
	if items, ok := property["items"].(map[string]any); ok && (items["if"] != nil || !needsExample("", "", items)) {
		return false // its items have keys of their own, or are one of a few words
	}
	types := fmt.Sprint(property["type"])
	switch {
	case property["$ref"] != nil, property["enum"] != nil, property["properties"] != nil, types == "boolean":
		return false
	case kind == "report" && !strings.Contains(types, "array") && !strings.Contains(types, "object"):
		return property["pattern"] != nil
	}
	// In a step, what with contains depends on the action.
	obvious := []string{"name", "description", "about", "message", "warning", "reason", "sudo_password", "ssh_password", "step/properties/with"}
	return !slices.ContainsFunc(obvious, func(name string) bool { return strings.HasSuffix(pointer, "/"+name) })
}

// TestSchemas checks that the committed schemas are up to date.
func TestSchemas(t *testing.T) {
	for _, kind := range []string{"playbook", "overlay", "steps", "inventory", "fleet", "secrets", "report"} {
		committed, err := os.ReadFile("../../../schema/" + kind + ".schema.json")
		require.NoError(t, err)
		code, out, _ := certbook(t, "schema", "--no-plugins", kind)
		require.Zero(t, code)
		require.True(t, out == string(committed), "schema/%s.schema.json is stale; run: make schemas", kind)
	}
}
