package schema_test

import (
	"encoding/json"
	"reflect"
	"testing"

	"certbook/schema"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/stretchr/testify/require"
)

func TestArgumentsMayBeNamedLikeKeysOfADocument(t *testing.T) {
	type arguments struct {
		Version string            `yaml:"version"`
		Vars    map[string]string `yaml:"vars"`
	}
	data, err := schema.JSONSchema(schema.KindSteps, []schema.ActionDoc{{Name: "deploy", Args: reflect.TypeFor[arguments]()}})
	require.NoError(t, err)
	var doc jsonschema.Schema
	require.NoError(t, json.Unmarshal(data, &doc))
	resolved, err := doc.Resolve(nil)
	require.NoError(t, err)
	validate := func(version, with string) error {
		var steps any
		text := `{"version": ` + version + `, "steps": [{"id": "a", "action": "deploy", "with": ` + with + `}]}`
		require.NoError(t, json.Unmarshal([]byte(text), &steps))
		return resolved.Validate(steps)
	}
	require.NoError(t, validate("1", `{"version": "v2.4"}`))
	require.NoError(t, validate("1", `{"vars": {"image.tag": "a"}}`))
	require.Error(t, validate("2", `{}`), "the document's own version is still checked")
}
