package host

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMarkerIsRemovedHoweverTheStreamIsCut(t *testing.T) {
	const before, marker, after = "a\x01\x01WOR\x01", "\x01WORD", "late\x01W"
	stream := []byte(before + marker + after)
	for size := 1; size <= len(stream); size++ {
		var got strings.Builder
		found := 0
		filter := markerFilter{to: &got, marker: []byte(marker), found: func() { found++ }}
		for piece := range slices.Chunk(stream, size) {
			n, err := filter.Write(piece)
			require.NoError(t, err)
			require.Len(t, piece, n)
		}
		require.Equal(t, before+after, got.String(), size)
		require.Equal(t, 1, found, size)
	}
}
