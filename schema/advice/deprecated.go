package advice

import (
	"slices"

	"certbook/schema/lazy"
)

// quotedCommand matches a command line in a sentence. One with a placeholder, such as HOST, does not match.
var quotedCommand = lazy.Regexp(`'(certbook (?:check|run)(?: [a-z-]+)?(?: --set [a-z_]+=[\w.-]+)*)'`)

// Quoted returns the commands that a message names in quotes, such as 'certbook run recover', in their order.
//
// Deprecated: What to do after a failure is in the route of a check.
func Quoted(message string) []Advice {
	var list []Advice
	for _, match := range quotedCommand().FindAllStringSubmatch(message, -1) {
		if a := Parse(match[1]); a.HasCommand() && !slices.Contains(list, a) {
			list = append(list, a)
		}
	}
	return list
}
