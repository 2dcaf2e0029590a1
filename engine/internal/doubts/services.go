package doubts

import (
	"strings"

	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// loadsUnit matches a command, or one in a script, that reloads or restarts a unit. Its group is the verb. It leaves
// out other machines and the units of users, which restart-service does not reach.
var loadsUnit = lazy.Regexp(`(?m)(?:^|[;&|(]|sh -\w*c |\b(?:then|else|do|exec) )\s*(?:sudo )?(?:\S*/)?` +
	`(?:systemctl(?: -q| --quiet| --no-\S+)*|service \S+) (?:try-|force-)?(reload|restart)\b`)

// AfterWrite checks a step that comes after one that writes files. A rollback restores those last, and so even after
// the undo of a command.
func (c Checker) AfterWrite(step schema.Step) {
	argv := step.With["argv"]
	if step.Action.Value != "run-command" || step.On != nil || !c.mayQuote(argv) {
		return
	}
	var words []string
	for _, word := range argv.Items() {
		words = append(words, word.Node.Value)
	}
	switch match := loadsUnit().FindStringSubmatch(strings.Join(words, " ")); {
	case match == nil:
	case match[1] == "reload":
		c.report(argv.Pos(), display.Message("after a rollback, this service would keep the new files loaded; "+
			"use the action restart-service with reload: true"))
	default:
		c.report(argv.Pos(), display.Message("after a rollback, this service would keep the new files loaded; "+
			"use the action restart-service"))
	}
}
