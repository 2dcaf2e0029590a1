package display

import (
	"strings"

	"certbook/schema/lazy"
)

// A message is a single line in logs and in JSON. So it has a list of commands in a form that a shell takes as one
// line, and only [Wrap] takes the list apart.

// commandSeparator joins the commands. Its first space tells it from the semicolon between two messages.
const commandSeparator = " ; "

// proseAndQuotation captures the two parts of a text that ends with a colon and something in single quotes.
var proseAndQuotation = lazy.Regexp(`^(.*:) '([^']+)'$`)

// cutCommandList returns the commands at the end of a text, and what comes before them. It returns no commands unless
// there are several.
func cutCommandList(text string) (prose string, commands []string) {
	if !strings.Contains(text, commandSeparator) {
		return text, nil
	}
	parts := proseAndQuotation().FindStringSubmatch(text)
	if parts == nil || !strings.Contains(parts[2], commandSeparator) {
		return text, nil
	}
	commands = strings.Split(parts[2], commandSeparator)
	for _, command := range commands {
		if endsInsideQuotes := strings.Count(command, `"`)%2 == 1; endsInsideQuotes {
			return text, nil
		}
	}
	return parts[1], commands
}
