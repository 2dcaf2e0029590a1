package schema_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/schema"
)

func TestJoinedConditionsKeepTheirPositions(t *testing.T) {
	p, err := schema.ParsePlaybook(source(head + "      - {id: a, action: x, when: one || two}\n      - {id: b, action: x, when: three || four}\n"))
	require.NoError(t, err)
	steps := p.Steps()
	both := steps[0].When.And(steps[1].When)
	require.Equal(t, "(one || two) && (three || four)", both.Value)
	for word, want := range map[string]string{"one": "7:34", "two": "7:41", "three": "8:34", "four": "8:43"} {
		require.Equal(t, "doc.yaml:"+want, both.At(strings.Index(both.Value, word)).String(), word)
	}
}
