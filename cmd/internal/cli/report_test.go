package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestNoPageOnATerminal refuses to fill a terminal with a web page, before a host is contacted.
func TestNoPageOnATerminal(t *testing.T) {
	std := streams{out: openTerminal(t).tty}
	t.Setenv("COLUMNS", "80")
	for _, args := range [][]string{{"report"}, {"plan", "-o", "html"}, {"check", "-o", "html"}} {
		cmd := rootCommand(std)
		cmd.SetArgs(args)
		require.ErrorContains(t, cmd.Execute(), "save it with '> FILE.html'")
	}
	require.NoError(t, checkPage(std, "markdown"))
}
