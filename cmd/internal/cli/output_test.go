package cli

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// TestYAMLEscapes is what TestJSONEscapes is for -o json.
func TestYAMLEscapes(t *testing.T) {
	const hostile = "a: \"b\\\n\x1b[2J\u009b0;x\u202ecod\u2066\U000e0041é"
	doc := func() map[string]any {
		return map[string]any{"hosts": []any{map[string]any{"issuer": hostile, "plain": "é", "n": 1}}}
	}
	var out bytes.Buffer
	require.NoError(t, writeYAML(&out, doc()))
	require.NotRegexp(t, `[^\n\x20-\x7eé]`, out.String())
	require.Contains(t, out.String(), "plain: é\n")
	var back map[string]any
	require.NoError(t, yaml.Unmarshal(out.Bytes(), &back))
	require.Equal(t, doc(), back)
}
