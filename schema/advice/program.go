package advice

import (
	"os"
	"path/filepath"
	"strings"
)

// Program returns how the user has started this program: "sudo certbook" or "certbook". A command that is printed
// for that user needs the same rights. In a shell that sudo has started it needs no sudo, and SUDO_COMMAND names that shell.
func Program() string {
	started, _, _ := strings.Cut(os.Getenv("SUDO_COMMAND"), " ")
	if filepath.Base(started) == "certbook" && os.Getenv("SUDO_USER") != "root" {
		return "sudo certbook"
	}
	return "certbook"
}

// ForUser returns the advice with a command that begins with [Program]. It is for what the user is about to read.
// Findings and the status keep the plain command, since somebody else may read them later.
func (a Advice) ForUser() Advice {
	a.program = Program()
	return a
}

// ForUser returns a scope whose method [Scope.Complete] also does what [Advice.ForUser] does.
func (s Scope) ForUser() Scope {
	s.program = Program()
	return s
}
