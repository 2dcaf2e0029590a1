package cli

import (
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestNoPageOnATerminal refuses to fill a terminal with a web page, before a host is contacted.
func TestNoPageOnATerminal(t *testing.T) {
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	defer terminal.Close()
	std := streams{out: terminal}
	t.Setenv("COLUMNS", "80")
	for _, args := range [][]string{{"report"}, {"plan", "-o", "html"}, {"check", "-o", "html"}} {
		cmd := rootCommand(std)
		cmd.SetArgs(args)
		require.ErrorContains(t, cmd.Execute(), "save it with '> FILE.html'")
	}
	require.NoError(t, checkPage(std, "markdown"))
}
