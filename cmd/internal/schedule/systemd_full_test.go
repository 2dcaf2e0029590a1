//go:build full

package schedule

import (
	"os/exec"
	"regexp"
	"testing"
	"time"

	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestStartsAreThoseOfSystemd lets systemd judge the parser.
func TestStartsAreThoseOfSystemd(t *testing.T) {
	hosttest.Needs(t, "systemd-analyze")
	base := time.Date(2027, 3, 20, 12, 0, 30, 0, time.UTC)
	for _, calendar := range []string{
		"*-*-* 03:00:00 UTC", "Sat 02:00 UTC", "Mon..Thu,sunday 23:30 Europe/Berlin", "mon-wed 1:5 Asia/Seoul", "*:0/20 UTC",
		"Fri *-*-1..7 22:00 America/New_York", "*-1/2-15 4,16:00:10 UTC", "04-01 UTC", "hourly UTC", "weekly UTC", "quarterly UTC",
		"*-*~1 UTC", "*-02~03 UTC", "Mon *-*~07/1 4:00 UTC", "*-*~2..4,9 UTC", "semi-annually UTC", "biannually UTC",
	} {
		cmd := exec.Command("systemd-analyze", "calendar", "--iterations=12", "--base-time=2027-03-20 12:00:30 UTC", calendar)
		cmd.Env = append(cmd.Environ(), "TZ=UTC")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		var want, got []string
		for _, match := range regexp.MustCompile(`(?:elapse|#\d+): \w+ (\S+ \S+) UTC`).FindAllStringSubmatch(string(out), -1) {
			want = append(want, match[1])
		}
		e, ok := parseEvent(calendar)
		require.True(t, ok, calendar)
		for _, start := range e.starts(base, base.AddDate(13, 0, 0))[:12] {
			got = append(got, start.UTC().Format(time.DateTime))
		}
		require.Equal(t, want, got, calendar)
	}
}
