// Package setflag knows the values of --set that have a password without looking like one. An example is
// login=ops:hunter2, if a step gives that variable to curl's -u.
//
// Only a compiled plan or its log can tell. Suggested commands repeat the flags in many places that have neither, so the
// answer is kept for the whole process, as its command line is.
package setflag

import (
	"strings"
	"sync"
)

// shown maps each such NAME=VALUE to its form without the password.
var shown sync.Map

// ShowAs notes the form in which an assignment may be shown. A password that was hidden once stays hidden.
func ShowAs(assignment, withoutPassword string) {
	if withoutPassword != assignment {
		shown.Store(assignment, withoutPassword)
	}
}

// Shown returns an assignment in the form that [ShowAs] has noted, or else unchanged.
func Shown(assignment string) string {
	if text, found := shown.Load(assignment); found {
		return text.(string)
	}
	return assignment
}

// IsRedacted reports whether an assignment has lost a part of its value, so that no run can use it.
func IsRedacted(assignment string) bool {
	_, value, _ := strings.Cut(assignment, "=")
	return strings.Contains(value, "REDACTED")
}
