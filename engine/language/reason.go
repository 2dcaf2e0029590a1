package language

import (
	"errors"
	"strings"

	"certbook/schema/lazy"

	"github.com/expr-lang/expr/file"
)

// Reason returns the message of an error of expr without the position, which is
// relative to the expression.
func Reason(err error) string {
	text := err.Error()
	if fe, ok := errors.AsType[*file.Error](err); ok {
		text = fe.Message
	}
	if text == "memory budget exceeded" {
		return "its loops take too long or return too much; the limit is 1 million iterations"
	}
	if m := failedAssertion().FindStringSubmatch(text); m != nil {
		return "a value in it is " + plainType(m[1]) + ", want " + plainType(m[2])
	}
	if m := failedReflection().FindStringSubmatch(text); m != nil {
		if m[1] == "Len" || m[1] == "Index" {
			return "a value in it is " + plainType(m[2]) + ", want a list"
		}
		return "a value in it is " + plainType(m[2])
	}
	return firstLine(text)
}

// expr passes on the panics of Go if a value whose type is only known during the run, as from
// fromJSON, has the wrong one.
var (
	failedAssertion  = lazy.Regexp(`^interface conversion: interface \{\} is (.+), not (.+)`)
	failedReflection = lazy.Regexp(`^reflect: call of reflect\.Value\.(\w+) on (\w+) Value`)
)

// plainType returns what documents call a type or a kind of Go.
func plainType(name string) string {
	switch {
	case name == "nil", name == "zero":
		return "missing"
	case name == "string":
		return "text"
	case name == "bool":
		return "true or false"
	case name == "float64":
		return "a number"
	case name == "int":
		return "a whole number"
	case name == "slice", strings.HasPrefix(name, "[]"):
		return "a list"
	case strings.HasPrefix(name, "map"):
		return "a mapping"
	}
	return name
}
