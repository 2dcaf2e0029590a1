package schema_test

import (
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestSet checks that values of flags are not truncated.
func TestSet(t *testing.T) {
	for text, want := range map[string]any{
		"due #3": "due #3", "'due #3'": "due #3", "'due' #3": "'due' #3", "a: b": "a: b", "- a": "- a", "&a b": "&a b", "*a": "*a", "!!str 5": "!!str 5",
		"a\n---\nb": "a\n---\nb", " x": " x", "": "", "[a, 1.30] #]": "[a, 1.30] #]", "[a, 1.30]": []any{"a", "1.30"}, "{a: 0644}": map[string]any{"a": "0644"},
		"[a": "[a", "0644": "0644", "5": 5, "true": true, "null": nil, "x=y": "x=y", `"a\tb"`: "a\tb", "{<<: {a: 1}}": "{<<: {a: 1}}",
	} {
		set, err := schema.ParseSet([]string{"v=old", "v=" + text})
		require.NoError(t, err)
		require.Equal(t, want, set["v"].Plain(), text)
	}
	_, err := schema.ParseSet([]string{"v={a: 1, a: 2}"})
	require.ErrorContains(t, err, `--set v: duplicate key "a"`)
	_, err = schema.ParseSet([]string{"v"})
	require.EqualError(t, err, "--set v: want NAME=VALUE")
}

func TestSetNeedsAName(t *testing.T) {
	_, err := schema.ParseSet([]string{"=5"})
	require.EqualError(t, err, "--set =5: want NAME=VALUE")
}

func TestFileOfVariables(t *testing.T) {
	vars, err := schema.ParseVars(source("force: true\n"))
	require.NoError(t, err)
	require.Equal(t, true, vars["force"].Plain())

	for text, want := range map[string]string{
		"force=true\n":          "the document is text; want NAME: VALUE on each line",
		"vars: {force: true}\n": "if this is an overlay, use it with -f",
		"renew-before: 1d\n":    `variable name "renew-before"`,
	} {
		_, err := schema.ParseVars(source(text))
		require.ErrorContains(t, err, want)
	}
}
