package resume

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMayRepeat(t *testing.T) {
	for name, c := range map[string]struct {
		Definition
		isApplied, once, twice bool
	}{
		"a change":               {Definition{Idempotent: true}, true, true, true},
		"a query":                {Definition{IsCommand: true, ActsEachTime: true, ReadOnly: true}, false, true, true},
		"a command":              {Definition{IsCommand: true, ActsEachTime: true}, true, false, false},
		"a harmless command":     {Definition{IsCommand: true, ActsEachTime: true}, false, false, false},
		"a command with creates": {Definition{IsCommand: true, Idempotent: true}, true, true, false},
		"a harmless hook":        {Definition{IsCommand: true, ActsEachTime: true, IsRoutine: true}, false, true, false},
		"a hook with an undo":    {Definition{IsCommand: true, ActsEachTime: true, IsRoutine: true}, true, false, false},
		"a forced restart":       {Definition{Idempotent: true, RestartsEachTime: true}, true, false, false},
	} {
		require.Equal(t, c.once, MayRepeat(c.Definition, c.isApplied, 1), name)
		require.Equal(t, c.twice, MayRepeat(c.Definition, c.isApplied, 2), name)
	}
}
