package schema_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/schema"
)

func TestOutputSchemaDescribesWhatJSONWrites(t *testing.T) {
	type Location struct { // The package time has a type of this name, too.
		Within *Location `json:"within,omitempty" doc:"the next larger one"`
	}
	type result struct {
		State   string         `json:"state" enum:"ok|due" examples:"[ok]"`
		Ends    time.Time      `json:"ends,omitzero"`
		Ratios  []float64      `json:"ratios"`
		Counts  map[string]int `json:"counts"`
		Changed bool           `json:"changed"`
		Hidden  string         `json:"-"`
		NoTag   string
		Extra   any `json:"extra,omitempty"`
	}
	got, err := schema.OutputSchema("results", reflect.TypeFor[result](), reflect.TypeFor[Location](), reflect.TypeFor[time.Location]())
	require.NoError(t, err)
	require.JSONEq(t, `{
		"$schema": "http://json-schema.org/draft-07/schema#",
		"title": "results",
		"anyOf": [{"$ref": "#/definitions/result"}, {"$ref": "#/definitions/Location"}, {"$ref": "#/definitions/time.Location"}],
		"definitions": {
			"result": {
				"type": "object", "additionalProperties": false, "required": ["state", "ratios", "counts", "changed"],
				"properties": {
					"state": {"type": "string", "enum": ["ok", "due"], "examples": ["ok"]},
					"ends": {"type": "string", "pattern": "^[0-9-]+T[0-9:.]+(Z|[+-][0-9:]+)$", "examples": ["2026-11-24T08:00:00Z"]},
					"ratios": {"type": ["array", "null"], "items": {"type": "number"}},
					"counts": {"type": ["object", "null"], "additionalProperties": {"type": "integer"}},
					"changed": {"type": "boolean"},
					"extra": {}
				}
			},
			"Location": {
				"type": "object", "additionalProperties": false,
				"properties": {"within": {"description": "the next larger one", "allOf": [{"$ref": "#/definitions/Location"}]}}
			},
			"time.Location": {"type": "object", "additionalProperties": false}
		}
	}`, string(got))
}
