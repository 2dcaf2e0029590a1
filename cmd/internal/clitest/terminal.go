package clitest

import (
	"fmt"
	"io"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// Terminal is a pseudo-terminal for a program's standard input.
type Terminal struct {
	Keyboard *os.File // what is written here is typed
	TTY      *os.File
}

// OpenTerminal opens a terminal until the test ends.
func OpenTerminal(t *testing.T) *Terminal {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { keyboard.Close() })
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	require.NoError(t, err)
	require.NoError(t, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { tty.Close() })
	return &Terminal{keyboard, tty}
}

// Types types a text on the keyboard.
func (c *Terminal) Types(t *testing.T, text string) {
	t.Helper()
	_, err := io.WriteString(c.Keyboard, text)
	require.NoError(t, err)
}

// Echoes reports whether typed text is shown.
func (c *Terminal) Echoes(t *testing.T) bool {
	t.Helper()
	state, err := unix.IoctlGetTermios(int(c.TTY.Fd()), unix.TCGETS)
	require.NoError(t, err)
	return state.Lflag&unix.ECHO != 0
}
