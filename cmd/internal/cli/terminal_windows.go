package cli

import (
	"os"

	"golang.org/x/sys/windows"
)

// discardInput drops what was typed on a terminal and has not been read.
func discardInput(terminal *os.File) {
	_ = windows.FlushConsoleInputBuffer(windows.Handle(terminal.Fd())) // It only fails if the console is gone.
}
