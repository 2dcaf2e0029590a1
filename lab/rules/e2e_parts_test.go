package rules_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestEveryScenarioIsInOnePart keeps the parts of 'make e2e-all' from leaving a scenario out, or running it twice.
func TestEveryScenarioIsInOnePart(t *testing.T) {
	const dir = "lab/e2e"
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	require.NoError(t, err)
	var scenarios []string
	for _, file := range files {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, match := range regexp.MustCompile(`(?m)^func (Test\w+)\(\w+ \*testing\.T\)`).FindAllStringSubmatch(string(source), -1) {
			scenarios = append(scenarios, match[1])
		}
	}
	require.NotEmpty(t, scenarios)

	parts, err := os.ReadFile(filepath.Join(dir, "parts.txt"))
	require.NoError(t, err)
	var listed []string
	for line := range strings.Lines(string(parts)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			require.Regexp(t, `^[1-9]\d* Test\w+$`, line, "a line of lab/e2e/parts.txt has a part and a scenario")
			listed = append(listed, strings.Fields(line)[1])
		}
	}
	require.ElementsMatch(t, scenarios, listed, "lab/e2e/parts.txt must have each scenario once, in the part with the layout of its lab")
}
