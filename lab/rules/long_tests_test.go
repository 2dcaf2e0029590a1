package rules_test

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const longTestsFile = "lab/long-tests.txt"

func longTests(t *testing.T) (tests []string) {
	list, err := os.ReadFile(longTestsFile)
	require.NoError(t, err)
	for line := range strings.Lines(string(list)) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			tests = append(tests, line)
		}
	}
	return tests
}

// TestLongTestsExist notices that a long test was renamed, so that CI would run it every time.
func TestLongTestsExist(t *testing.T) {
	for _, test := range longTests(t) {
		require.Empty(t, missing(t, test), "correct or remove this line of %s", longTestsFile)
	}
}

func TestEachLongTestRunsWithinNineDays(t *testing.T) {
	chosen := func(which string, day time.Time) []string {
		cmd := exec.CommandContext(t.Context(), "sh", "lab/long-tests.sh", which)
		cmd.Env = append(os.Environ(), "TEST_DATE="+day.Format(time.DateOnly))
		out, err := cmd.Output()
		require.NoError(t, err)
		return strings.Split(strings.TrimSpace(string(out)), "\n")
	}
	all := longTests(t)
	var taken []string
	for i := range 9 {
		day := time.Date(2026, time.December, 28+i, 0, 0, 0, 0, time.UTC)
		today := chosen("today", day)
		require.LessOrEqual(t, len(today), 2)
		require.ElementsMatch(t, all, slices.Concat(today, chosen("other", day)), "each test is either run or left out")
		taken = append(taken, today...)
	}
	require.Subset(t, taken, all, "%s has become too long", longTestsFile)
}
