package schema_test

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"certbook/schema"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/stretchr/testify/require"
)

type sharedPair struct {
	File string `yaml:"file" required:"true" doc:"the file of a pair"`
}

// sharingActions use one struct in several ways, and also another struct of the same name.
func sharingActions() []schema.ActionDoc {
	type sharing struct {
		One  sharedPair   `yaml:"one"`
		Many []sharedPair `yaml:"many"`
	}
	type sharedPair struct {
		Port int `yaml:"port" required:"true"`
	}
	type namesake struct {
		One sharedPair `yaml:"one"`
	}
	return []schema.ActionDoc{
		{Name: "first", Args: reflect.TypeFor[sharing]()},
		{Name: "second", Args: reflect.TypeFor[sharing]()},
		{Name: "third", Args: reflect.TypeFor[namesake]()},
	}
}

func TestJSONSchemaDefinesAStructOnce(t *testing.T) {
	data, err := schema.JSONSchema(schema.KindSteps, sharingActions())
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(string(data), "the file of a pair"))

	var doc jsonschema.Schema
	require.NoError(t, json.Unmarshal(data, &doc))
	resolved, err := doc.Resolve(nil)
	require.NoError(t, err)
	for _, c := range []struct {
		action, with string
		valid        bool
	}{
		{"first", `{"one": {"file": "a"}, "many": [{"file": "${vars.f}"}, "${vars.pair}"]}`, true},
		{"second", `{"one": "${vars.pair}", "many": {"file": "a"}}`, true},
		{"second", `{"one": null, "many": "${vars.pairs}"}`, true},
		{"third", `{"one": {"port": "${vars.port}"}}`, true},
		{"first", `{"one": "text"}`, false},
		{"first", `{"one": {"port": 1}}`, false},
		{"second", `{"many": [{}]}`, false},
		{"third", `{"one": {"file": "a"}}`, false},
	} {
		var steps any
		text := `{"version": 1, "steps": [{"id": "a", "action": "` + c.action + `", "with": ` + c.with + `}]}`
		require.NoError(t, json.Unmarshal([]byte(text), &steps))
		err := resolved.Validate(steps)
		require.Equal(t, c.valid, err == nil, "%s: %v", text, err)
	}
}
