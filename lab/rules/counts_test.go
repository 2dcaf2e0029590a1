package rules_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/lab/counts"
)

const publishedCounts = "lab/counts/published.txt"

// TestCountsAreLinesOfRuns keeps the page on the lab from stating a count that no single run has measured.
func TestCountsAreLinesOfRuns(t *testing.T) {
	lines, err := os.ReadFile(publishedCounts)
	require.NoError(t, err)
	table, refused := tableOfCounts(string(lines))
	require.Empty(t, refused, "%s may only have lines of .e2e/counts.txt, from a whole run of a commit", publishedCounts)

	page := markdown(t)["docs/development/lab.md"]
	require.True(t, strings.Contains(page, "\n\n"+table+"\n"), "copy this table into docs/development/lab.md:\n%s", table)
	require.Empty(t, statedCount.FindAllString(page, -1), "docs/development/lab.md may state a count only in its table")
}

func TestUnprovenCountsAreRefused(t *testing.T) {
	const line = "TestRepair/1.34.3 (3 masters, 1 worker) at 1a2b3c4: 40 of 41 passed; 40 repaired by one command"
	table, refused := tableOfCounts(line)
	require.Empty(t, refused)
	require.Contains(t, table, "| `TestRepair/1.34.3` | 3 masters, 1 worker | 41 | 40 | 40 repaired by one command |\n")

	for _, text := range []string{
		strings.Replace(line, "1a2b3c4", "1a2b3c4-dirty", 1),
		strings.Replace(line, " at 1a2b3c4", "", 1),
		line + " [partial: a whole run has 45 cases]",
		line + " [repeated after a failure]",
	} {
		_, refused = tableOfCounts(text)
		require.Equal(t, []string{text}, refused)
	}

	require.NotRegexp(t, statedCount, "One master of 1.20 runs 2 of them.")
	for _, text := range []string{"| three masters | 30 of 30 |", "There, 41 out of\n41 situations end well.", "It mends 30/30 rounds."} {
		require.Regexp(t, statedCount, text)
	}
}

var statedCount = regexp.MustCompile(`(?:^|[\s(])\d[\d,]*(?:\s+(?:out\s+)?of\s+(?:the\s+)?|/)\d[\d,]*(?:\.?\s|\.?$|[;:)])`)

// tableOfCounts returns a table with a row for each line that may be published, and the other lines.
func tableOfCounts(lines string) (table string, refused []string) {
	var results []string
	testsWith := map[string][]string{} // Scenarios with the same result share a row.
	for text := range strings.Lines(lines) {
		line, isLine := counts.Parse(text)
		if !isLine || !line.MayBePublished() {
			refused = append(refused, text)
			continue
		}
		test, setting, _ := strings.Cut(strings.TrimSuffix(line.Scenario, ")"), " (")
		endings := strings.TrimPrefix(line.Endings, "; ")
		result := fmt.Sprintf("%s | %d | %d | %s", setting, line.Ran, line.Passed, endings)
		if testsWith[result] == nil {
			results = append(results, result)
		}
		testsWith[result] = append(testsWith[result], test)
	}
	table = "| scenario | setting | cases | passed | how they passed |\n|---|---|---|---|---|\n"
	for _, result := range results {
		table += fmt.Sprintf("| `%s` | %s |\n", strings.Join(testsWith[result], "`, `"), result)
	}
	return table, refused
}
