package rules_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/lab/counts"
)

// TestCountsAreLinesOfRuns keeps the page on the lab from stating a count that no single run has measured.
func TestCountsAreLinesOfRuns(t *testing.T) {
	require.Empty(t, unprovenCounts(markdown(t)["docs/development/lab.md"]),
		"docs/development/lab.md may quote a count only as a line of .e2e/counts.txt, from a whole run of a commit")

	const line = "TestRepair/1.34.3 (3 masters, 1 worker) at 1a2b3c4: 40 of 41 passed; 40 repaired by one command"
	require.Empty(t, unprovenCounts("One master of 1.20 runs 2 of them.\n```text\n"+line+"\n```\n"))
	for _, text := range []string{
		"| three masters | 30 of 30 |",
		"There, 41 out of\n41 situations end well.",
		"It mends 30/30 rounds.",
		strings.Replace(line, "1a2b3c4", "1a2b3c4-dirty", 1),
		strings.Replace(line, " at 1a2b3c4", "", 1),
		line + " [partial: a whole run has 45 cases]",
		line + " [repeated after a failure]",
	} {
		require.Len(t, unprovenCounts(text), 1, text)
	}
}

var statedCount = regexp.MustCompile(`(?:^|[\s(])\d[\d,]*(?:\s+(?:out\s+)?of\s+(?:the\s+)?|/)\d[\d,]*(?:\.?\s|\.?$|[;:)])`)

// unprovenCounts returns the counts on a page, except those in lines that may be published.
func unprovenCounts(page string) []string {
	var rest strings.Builder
	for text := range strings.Lines(page) {
		if line, isLine := counts.Parse(text); !isLine || !line.MayBePublished() {
			rest.WriteString(text)
		}
	}
	return statedCount.FindAllString(rest.String(), -1)
}
