package engine

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestUndoneSpans compares the spans with a table in which each rollback marks all of its times.
func TestUndoneSpans(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		var spans undoneSpans
		var isUndone [60]bool
		for now := 10; now < len(isUndone); now += random.IntN(8) {
			changedAt := now - 1 - random.IntN(9)
			spans.add(changedAt, now)
			for at := changedAt + 1; at < now; at++ {
				isUndone[at] = true
			}
		}
		for at, want := range isUndone {
			require.Equal(t, want, spans.contain(at), "seed %d, time %d", seed, at)
		}
	}
}
