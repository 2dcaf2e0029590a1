package cli

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestExitCodesPage checks that docs/exit-codes.md has the exit codes of the program's help.
func TestExitCodesPage(t *testing.T) {
	page, err := os.ReadFile("../../../docs/exit-codes.md")
	require.NoError(t, err)
	listed := func(text, form string) (codes []string) {
		for _, m := range regexp.MustCompile(form).FindAllStringSubmatch(text, -1) {
			codes = append(codes, m[1])
		}
		return codes
	}
	codes := listed(exitHelp, `(?m)^  (\d[\d, ]*)  `)
	require.Len(t, codes, 7)
	require.Equal(t, codes, listed(string(page), `(?m)^\| (\d[\d, ]*) \|`))
}
