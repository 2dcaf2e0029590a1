package schema

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestSourceFromEveryLine has lines that are shorter and longer than the blocks which are skipped at once.
func TestSourceFromEveryLine(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var lines []string
	for range 300 {
		length := []int{0, 1, 63, 511, 512, 5000}[random.IntN(6)]
		lines = append(lines, strings.Repeat("x", length)+"\n")
	}
	source := &Source{Data: []byte(strings.Join(lines, ""))}
	left := len(source.Data)
	for i, line := range lines {
		require.Len(t, source.from(i+1, 1), left, "line %d", i+1)
		left -= len(line)
	}
	require.Nil(t, source.from(len(lines)+2, 1))
}
