package input

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDecodeJSONIsLimited(t *testing.T) {
	var number int
	largest := "7" + strings.Repeat(" ", MaxListing-1)
	require.NoError(t, DecodeJSON("list", []byte(largest), &number))
	require.Equal(t, 7, number)
	require.ErrorContains(t, DecodeJSON("list", []byte(largest+" "), &number), "list: too large")
	require.ErrorContains(t, DecodeJSON("list", []byte("x"), &number), "list: not the expected JSON")
}

func TestTimestampsNearTheEpochAreUnknown(t *testing.T) {
	require.Equal(t, time.Date(1971, 1, 1, 1, 0, 0, 0, time.UTC), Timestamp("1971-01-01T02:00:00+01:00"))
	require.Zero(t, Timestamp("1970-12-31T00:00:00Z"))
	require.Zero(t, Timestamp("noon"))
}

func TestLongTextsAreCut(t *testing.T) {
	longest := strings.Repeat("a", 120)
	require.Equal(t, longest, Clip(" "+longest+"\n"))
	require.Equal(t, longest+"...", Clip(longest+"b"))
	require.Equal(t, longest[1:]+"...", Clip(longest[1:]+"é"), "no half of a character is left")
	require.Len(t, Bounded(make([]byte, MaxFile+1)), MaxFile)
}
