package input

import (
	"errors"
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

func TestValuesAreFoundByTheirPath(t *testing.T) {
	root, err := ParseYAML([]byte("a: &x {b: text, c: null}\nalias: *x\nlist: [one, {}, two]\n"))
	require.NoError(t, err)
	require.Equal(t, "text", Text(root, "a", "b"))
	require.Equal(t, "text", Text(root, "alias", "b"))
	for _, noText := range [][]string{{"a"}, {"a", "c"}, {"none", "b"}, {"list", "one"}} {
		require.Empty(t, Text(root, noText...), noText)
	}
	require.Len(t, Items(root, "list"), 3)
	require.Equal(t, []string{"one", "two"}, Texts(root, "list"))
	require.Nil(t, Items(root, "a"))
	require.Nil(t, Items(root, "none"))
}

func TestRepeatedFindsKeysButNoValues(t *testing.T) {
	for text, want := range map[string]string{"{a: x, b: x}": "", "{a: x, b: y, a: z}": "a"} {
		root, err := ParseYAML([]byte(text))
		require.NoError(t, err)
		require.Equal(t, want, Repeated(root))
	}
}

func TestDocumentsAtTheLimitsAreAccepted(t *testing.T) {
	nested := func(depth int) string { return strings.Repeat("[", depth) + "a" + strings.Repeat("]", depth) }
	aliases := func(n int) string { return "[&a x" + strings.Repeat(", *a", n) + "]" }
	for name, c := range map[string]struct{ largest, tooLarge string }{
		"bytes":   {strings.Repeat(" ", MaxFile), strings.Repeat(" ", MaxFile+1)},
		"lines":   {strings.Repeat("\n", MaxNodes), strings.Repeat("\n", MaxNodes+1)},
		"depth":   {nested(maxDepth), nested(maxDepth + 1)},
		"aliases": {aliases(maxAliases), aliases(maxAliases + 1)},
	} {
		_, err := ParseYAML([]byte(c.largest))
		require.NoError(t, err, name)
		_, err = ParseYAML([]byte(c.tooLarge))
		require.Error(t, err, name)
	}
}

func TestParseDocsStopsAtItsLimit(t *testing.T) {
	for limit, want := range map[int]int{2: 2, 4: 3} {
		docs, err := ParseDocs([]byte("a\n---\nb\n---\nc\n"), limit)
		require.NoError(t, err)
		require.Len(t, docs, want)
	}
}

func TestSyntaxErrorsOnlyTellTheLine(t *testing.T) {
	require.EqualError(t, SyntaxError(errors.New("line 3: secret")), "not valid YAML, line 3")
	require.EqualError(t, SyntaxError(errors.New("secret")), "not valid YAML")
}
