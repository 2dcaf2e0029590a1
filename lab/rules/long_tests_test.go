package rules_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLongTestsExist notices that a test which CI leaves out was renamed, so that CI would run it again.
func TestLongTestsExist(t *testing.T) {
	const file = "lab/long-tests.txt"
	list, err := os.ReadFile(file)
	require.NoError(t, err)
	for line := range strings.Lines(string(list)) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			require.Empty(t, missing(t, line), "correct or remove this line of %s", file)
		}
	}
}
