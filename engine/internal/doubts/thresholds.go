package doubts

import (
	"certbook/schema"
	"certbook/schema/display"
)

// threshold checks the argument before of check-expiry. It makes certificates due, but renew-certs does not read it.
func (c Checker) threshold(before schema.Value) {
	for _, other := range c.Steps {
		// A check that an overlay adds to a built-in playbook may be meant as an early warning.
		belongsToCheck := other.Action.Value == "renew-certs" && c.Ignores(other.ID.Pos) == c.Ignores(c.step.ID.Pos)
		hasOwnChoice := c.mayQuote(other.With["before"]) || c.mayQuote(other.With["force"])
		if belongsToCheck && !hasOwnChoice && before.Node.Value != "30d" {
			c.report(before.Pos(), display.Message("renew-certs has its own before, which is 30d by default; give step %s before: %s too",
				other.ID.Value, before.Node.Value))
		}
	}
}
