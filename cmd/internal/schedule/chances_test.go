package schedule

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestShortageIsThatOfTheUnluckiestCertificate lets a certificate expire on each day of a year, and counts the starts
// of a random timer while it is due.
func TestShortageIsThatOfTheUnluckiestCertificate(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	now := time.Date(2027, 3, 20, 0, 0, 0, 0, time.UTC)
	seen := map[int]bool{}
	for range 150 {
		calendar := fmt.Sprintf("%s *-1/%d-%d/%d 00:00 UTC", []string{"Mon..Sun", "Mon..Fri", "Sat"}[random.IntN(3)],
			1+random.IntN(3), 1+random.IntN(28), 1+random.IntN(31))
		due := time.Duration(1+random.IntN(90))*day + 12*time.Hour
		e, _ := parseEvent(calendar)
		end := now.Add(year + 2*due)
		starts := e.starts(now, end)
		want := 2
		for expiry := now.Add(due + time.Hour); expiry.Before(end); expiry = expiry.Add(day) {
			count := 0
			for _, start := range starts {
				if start.Before(expiry) && start.After(expiry.Add(-due)) {
					count++
				}
			}
			want = min(want, count)
		}

		var w Windows
		w.Add(nil, Due{Time: due})
		short, isKnown := w.Shortage([]Schedule{{calendar, "0"}}, now)
		require.True(t, isKnown)
		got := 2
		if short != nil {
			got = short.Chances
		}
		require.Equal(t, want, got, "%s within %s", calendar, due)
		seen[got] = true
	}
	require.Len(t, seen, 3, "The generator reaches every verdict.")
}
