package timer

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	_ "time/tzdata" // The program has its own zones too.

	"github.com/stretchr/testify/require"
)

func TestZoneThatSystemdLacks(t *testing.T) {
	verify := func(_ context.Context, argv ...string) error {
		unit, err := os.ReadFile(argv[len(argv)-1])
		if strings.Contains(string(unit), "US/") || strings.Contains(string(unit), "noon") {
			return errors.New("failed to parse calendar specification")
		}
		return err
	}
	for calendar, want := range map[string]string{
		"*-*-* 12:00:00 US/Eastern": "does not know the time zone US/Eastern",
		"noon Europe/Berlin":        "does not understand it",
		"Sat noon":                  "does not understand it",
	} {
		require.ErrorContains(t, Timer{Calendar: calendar, Delay: Delay, Run: verify}.CheckTimes(t.Context()), want)
	}
}
