package input

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseRecent(t *testing.T) {
	parse := func(text string) any {
		root, err := ParseRecent([]byte(text))
		require.NoError(t, err)
		require.Equal(t, "Pod", Text(root, "kind"))
		return root
	}
	const pod = "kind: Pod\nname: "
	first := parse(pod + "a")
	require.Same(t, first, parse(pod+"a"))
	require.NotSame(t, first, parse(pod+"b"))
	_, err := ParseRecent([]byte("{"))
	require.Error(t, err)

	for i := range 5 { // each a quarter of what it remembers
		parse(pod + strconv.Itoa(i) + " #" + strings.Repeat("x", recent.Most/4))
		require.LessOrEqual(t, recent.bytes, recent.Most)
	}
	require.NotSame(t, first, parse(pod+"a"), "it was forgotten")
}

func TestACacheForgetsWhenItIsFull(t *testing.T) {
	for name, c := range map[string]struct {
		most         int
		texts, wants []string
	}{
		"no limit":        {0, []string{"ab", "cd", "ab"}, []string{"ab", "cd"}},
		"exactly full":    {4, []string{"ab", "cd", "ab"}, []string{"ab", "cd"}},
		"too full":        {3, []string{"ab", "cd", "ab"}, []string{"ab", "cd", "ab"}},
		"a text fits":     {2, []string{"ab", "ab"}, []string{"ab"}},
		"a text does not": {2, []string{"a", "long", "long", "a"}, []string{"a", "long", "long"}},
	} {
		cache := Cache[string]{Most: c.most}
		var parsed []string
		for _, text := range c.texts {
			got, err := cache.Parse([]byte(text), func([]byte) (string, error) { parsed = append(parsed, text); return text, nil })
			require.NoError(t, err)
			require.Equal(t, text, got)
		}
		require.Equal(t, c.wants, parsed, name)
	}
}
