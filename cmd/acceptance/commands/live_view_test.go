package commands_test

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// watched starts a run whose progress is shown on a real terminal, and returns once its first
// step is running.
func watched(t *testing.T) (*blocked, *clitest.Terminal, *clitest.Output) {
	t.Helper()
	console, shown := clitest.OpenTerminal(t), &clitest.Output{}
	go func() { _, _ = io.Copy(shown, console.Keyboard) }() // ends when the terminal is closed
	b := startBlocked(t, func(r *clitest.Process) {
		r.Stderr = console.TTY
		r.Env = append(os.Environ(), "TERM=xterm", "CERTBOOK_PROGRESS=")
	})
	shown.Waits(t, "  localhost  first")
	return b, console, shown
}

// TestLiveView checks that the view is drawn, follows the size of the terminal, and leaves
// nothing behind.
func TestLiveView(t *testing.T) {
	t.Parallel()
	b, console, shown := watched(t)
	require.Contains(t, shown.String(), "p: one, ")
	before, err := unix.IoctlGetTermios(int(console.TTY.Fd()), unix.TCGETS)
	require.NoError(t, err)
	require.True(t, console.Echoes(t))
	require.NoError(t, unix.IoctlSetWinsize(int(console.TTY.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 10, Col: 30}))
	narrow := regexp.MustCompile(`first +\d+s  \.\.\.\r\n`)
	require.Eventually(t, func() bool { return narrow.MatchString(shown.String()) }, clitest.Patience, clitest.Tick, "the line does not fit any more")
	require.NoError(t, b.gate.Close())
	require.Zero(t, b.Ends(t))
	shown.Waits(t, "audit log: ")

	text := shown.String()
	rest := text[strings.LastIndex(text, "\x1b["):]
	require.True(t, strings.HasPrefix(rest, "\x1b[J"), "the view is erased at the end: %q", rest)
	require.Greater(t, strings.LastIndex(text, "\x1b[?7h"), strings.LastIndex(text, "\x1b[?7l"), "the terminal wraps lines again")
	after, err := unix.IoctlGetTermios(int(console.TTY.Fd()), unix.TCGETS)
	require.NoError(t, err)
	require.Equal(t, before, after)
}

// TestStoppedTerminal checks that a run does not wait for a terminal that was stopped by Ctrl-S.
func TestStoppedTerminal(t *testing.T) {
	b, console, shown := watched(t)
	require.NoError(t, unix.IoctlSetInt(int(console.TTY.Fd()), unix.TCXONC, unix.TCOOFF))
	require.NoError(t, b.gate.Close())
	third := filepath.Join(b.dir, "third")
	require.Eventually(t, func() bool { _, err := os.Stat(third); return err == nil }, clitest.Patience, clitest.Tick)
	require.NotContains(t, shown.String(), "audit log: ")
	require.NoError(t, unix.IoctlSetInt(int(console.TTY.Fd()), unix.TCXONC, unix.TCOON))
	require.Zero(t, b.Ends(t))
	shown.Waits(t, "audit log: ")
}

// TestClosedTerminal checks that a run goes on when its terminal is gone, as after nohup.
func TestClosedTerminal(t *testing.T) {
	b, console, _ := watched(t)
	require.NoError(t, console.TTY.Close())
	require.NoError(t, console.Keyboard.Close())
	require.NoError(t, b.gate.Close())
	require.Zero(t, b.Ends(t))
	require.FileExists(t, filepath.Join(b.dir, "third"))
}

// TestCheckShowsProgress checks that a check says what it waits for.
func TestCheckShowsProgress(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0") // accepts connections, and says nothing
	require.NoError(t, err)
	defer silent.Close()
	inventory := filepath.Join(t.TempDir(), "inventory.yaml")
	require.NoError(t, os.WriteFile(inventory, fmt.Appendf(nil, `version: 1
ssh: {port: %d}
hosts: {m1: {address: 127.0.0.1}}
groups: {masters: {hosts: [m1]}}
`, silent.Addr().(*net.TCPAddr).Port), 0o600))
	console, shown := clitest.OpenTerminal(t), &clitest.Output{}
	go func() { _, _ = io.Copy(shown, console.Keyboard) }() // ends when the terminal is closed
	r := clitest.Prepare(t, "check", "-i", inventory, "--ssh-config", "none")
	r.Stderr, r.Env = console.TTY, append(os.Environ(), "TERM=xterm", "CERTBOOK_PROGRESS=")
	r.Starts(t)
	shown.Waits(t, "waiting: m1")
	require.Regexp(t, `check, \d+s\r\n`, shown.String())
	require.NoError(t, r.Process.Kill())
	require.Error(t, <-r.Ended)
}
