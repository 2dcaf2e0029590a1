package language

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFromJSONKeepsWholeNumbersWhole(t *testing.T) {
	for text, want := range map[string]any{
		`1234567`:              1234567,
		`-1.5`:                 -1.5,
		`1e30`:                 1e30,
		`"7"`:                  "7",
		`null`:                 nil,
		`[1, [2, 0.5], true]`:  []any{1, []any{2, 0.5}, true},
		`{"a": 1, "b": [2]}  `: map[string]any{"a": 1, "b": []any{2}},
	} {
		value, err := fromJSON(text)
		require.NoError(t, err, text)
		require.Equal(t, want, value, text)
	}
}

func TestFromJSONWantsExactlyOneValue(t *testing.T) {
	for _, text := range []string{``, `{"a": 1`, `{} {}`, `200 OK`} {
		_, err := fromJSON(text)
		require.Error(t, err, text)
	}
}

func TestToJSONWritesEveryKeyAsText(t *testing.T) {
	for want, value := range map[string]any{
		`{"1": "a", "true": "b"}`: map[any]any{1: "a", true: "b"},
		`{"m1": {"2": 3}}`:        map[string]any{"m1": map[any]any{2: 3}},
		`["a", {"2": 3}]`:         []any{"a", map[any]any{2: 3}},
		`{}`:                      map[any]any{},
		`null`:                    map[string]any(nil),
		`[null]`:                  []any{nil},
	} {
		text, err := toJSON(value)
		require.NoError(t, err, want)
		require.JSONEq(t, want, text.(string))
	}
}

func TestToJSONIndentsAndLeavesItsArgumentAlone(t *testing.T) {
	list := []any{map[any]any{1: 2}}
	text, err := toJSON(list)
	require.NoError(t, err)
	require.Equal(t, "[\n  {\n    \"1\": 2\n  }\n]", text)
	require.Equal(t, []any{map[any]any{1: 2}}, list)
}
