package display

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestUntil(t *testing.T) {
	now := time.Date(2026, 11, 27, 9, 0, 30, 0, time.UTC)
	for end, want := range map[string]string{
		"2026-11-28T08:28:30Z":      "in 23 hours (28 Nov, 08:28 UTC)",
		"2026-11-28T10:28:30+02:00": "in 23 hours (28 Nov, 08:28 UTC)",
		"2026-11-27T09:00:31Z":      "in 1 second (27 Nov, 09:00 UTC)",
		"2026-11-27T09:02:29Z":      "in 119 seconds (27 Nov, 09:02 UTC)",
		"2026-11-27T10:59:30Z":      "in 119 minutes (27 Nov, 10:59 UTC)",
		"2026-11-29T09:00:30Z":      "in 2 days (29 Nov, 09:00 UTC)",
		"2027-11-27T09:00:30Z":      "in 365 days (27 Nov 2027, 09:00 UTC)",
		"2036-11-24T09:00:30Z":      "in 10 years (24 Nov 2036, 09:00 UTC)",
		"2026-11-27T09:00:30Z":      "now (27 Nov, 09:00 UTC)",
		"2026-11-24T08:00:00Z":      "3 days ago (24 Nov, 08:00 UTC)",
		"2025-12-31T23:59:59Z":      "330 days ago (31 Dec 2025, 23:59 UTC)",
	} {
		at, err := time.Parse(time.RFC3339, end)
		require.NoError(t, err)
		require.Equal(t, want, Until(at, now), end)
	}
}

func TestCount(t *testing.T) {
	require.Equal(t, "0 hosts, 1 host, 2 hosts", Count(0, "host")+", "+Count(1, "host")+", "+Count(2, "host"))
	require.Equal(t, "1 process, 2 processes", Count(1, "process")+", "+Count(2, "process"))
}

func TestNames(t *testing.T) {
	list := []string{"m1", "m2", "m3"}
	require.Equal(t, "m1, m2, m3", Names(list, 3))
	require.Equal(t, "m1, m2, m3", Names(list, 0))
	require.Equal(t, "m1, m2 and 1 more", Names(list, 2))
	require.Equal(t, "m1 and 2 more", Names(list, 1))
	require.Equal(t, "m?[31m", Names([]string{"m\x1b[31m"}, 8), "hosts may have hostile names")
	require.Empty(t, Names(nil, 8))
}
