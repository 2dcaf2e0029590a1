package plugin

import "certbook/engine"

// Repeat implements engine.Repeater.
func (a *changer) Repeat() engine.Repeat {
	if a.has("check") {
		return engine.RepeatChecks
	}
	return engine.RepeatActs
}
