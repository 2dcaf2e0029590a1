package host

import (
	"strings"

	"certbook/engine/script"
	"certbook/schema/display"
)

// maxLine is the maximum length of a command line in bytes. Linux accepts no longer
// argument, and sshd passes the line to the login shell as one argument.
const maxLine = 120 << 10

// commandLine returns argv as a command line for the login shell.
func commandLine(argv []string) (string, error) {
	line := quote(argv)
	return line, checkLine(line)
}

func checkLine(line string) error {
	if len(line) > maxLine {
		return display.Errorf("the command line has %d bytes; the limit is %d", len(line), maxLine)
	}
	return nil
}

// quote returns argv as a command line for a POSIX shell. Every word is in single
// quotes, within which only the quote itself is special.
func quote(argv []string) string {
	words := make([]string, len(argv))
	for i, a := range argv {
		words[i] = script.Quote(a)
	}
	return strings.Join(words, " ")
}
