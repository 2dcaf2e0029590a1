package cli

import (
	"os"

	"golang.org/x/sys/unix"
)

// discardInput drops what was typed on a terminal and has not been read.
func discardInput(terminal *os.File) {
	_ = unix.IoctlSetInt(int(terminal.Fd()), unix.TCFLSH, unix.TCIFLUSH) // It only fails if the terminal is gone.
}
