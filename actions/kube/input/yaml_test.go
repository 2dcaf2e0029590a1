package input

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestParseYAMLBounds rejects documents that are expensive to work with, wherever in the document
// that shows.
func TestParseYAMLBounds(t *testing.T) {
	nested := func(n int) string { return "first: 1\nsecond: " + strings.Repeat("[", n) + strings.Repeat("]", n) }
	aliases := func(n int) string { return "first: &a 1\nsecond: [" + strings.Repeat("*a, ", n) + "]" }
	for text, want := range map[string]string{
		nested(maxDepth - 1):                        "",
		nested(maxDepth + 1):                        "line 2: nested deeper than 48 levels",
		aliases(maxAliases):                         "",
		aliases(maxAliases + 1):                     "line 2: too many or nested YAML aliases",
		"a: &a {b: &b 1, c: *b}\nd: *a":             "line 1: too many or nested YAML aliases",
		strings.Repeat("\n", MaxNodes+1):            "more than 50000 values and lines",
		"a: " + strings.Repeat("x", MaxFile):        "too large: 1048579 bytes, the maximum is 1048576",
		"a: 1\nb: 'password":                        "not valid YAML, line 2",
		"a: 1\n--- {b: not, read: [as, it, is, 2nd": "",
	} {
		_, err := ParseYAML([]byte(text))
		if want == "" {
			require.NoError(t, err, "%.80q", text)
		} else {
			require.EqualError(t, err, want, "%.80q", text)
		}
	}
	docs, err := ParseDocs([]byte(strings.Repeat("---\na: 1\n", 5)), 3)
	require.NoError(t, err)
	require.Len(t, docs, 3)
}
