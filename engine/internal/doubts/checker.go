// Package doubts warns of what is valid in a step, but can hardly be meant: a comparison that is never true, or an
// expression that is taken as text. A warning is shown at every run, so each one names a spelling that ends it, and a
// case that may well be meant gets none.
package doubts

import (
	"strings"

	"certbook/schema"
	"certbook/schema/display"

	"github.com/expr-lang/expr/types"
)

// Checker looks at documents that have compiled without errors.
type Checker struct {
	Inventory *schema.Inventory
	Steps     map[string]schema.Step     // all steps, by ID
	Declared  map[string]schema.Variable // the variables of the playbook
	Written   map[string][]schema.Value  // by variable: its values as the documents have them
	HostType  types.Map                  // the type of any host in expressions, with its variables and steps

	Values  func(variable string) []any // It returns the evaluated values of a variable, or none if it is secret.
	Ignores func(schema.Pos) bool       // It is true for the documents that the user cannot change.
	Warn    func(text string)

	step schema.Step // the step that is being checked, if any
}

// Step checks a step, given the arguments that its action has.
func (c Checker) Step(step schema.Step, arguments []schema.Field) {
	c.step = step
	c.condition(step.When)
	if step.Retry != nil {
		c.condition(step.Retry.Until)
	}
	if step.Each != nil && c.mayQuote(step.Each.Value) {
		c.items(step.Each.Value)
	}
	for _, argument := range arguments {
		value := step.With[argument.Name]
		if !c.mayQuote(value) {
			continue
		}
		c.value(value)
		c.lostQuotes(value)
		c.swallowedArgument(argument.Name, value, arguments)
		switch {
		case argument.Name == "failed_when", argument.Name == "changed_when":
			c.expression(value.Node.Value, value.Pos())
		case step.Action.Value == "check-expiry" && argument.Name == "before":
			c.threshold(value)
		case argument.Command:
			c.command(value)
		case step.Action.Value == "http-request" && argument.Name == "body":
			c.body(value)
		case step.Action.Value == "restart-container" && argument.Name == "components":
			c.components(value)
			c.list(value)
		case step.Action.Value == "renew-other-certs" && argument.Name == "certificates":
			c.caHosts(value)
		default:
			c.list(value)
		}
	}
}

// Play checks the conditions of a play's places, and the names in its hosts that do not have to exist.
func (c Checker) Play(play schema.Play) {
	for _, name := range play.Hosts {
		written := strings.TrimPrefix(name.Value, "!")
		if !play.MayBeEmpty || c.Ignores(name.Pos) {
			continue
		}
		if strings.ContainsAny(written, " ,!'\"") {
			c.report(name.Pos, display.Message(`no host or group can have the name %q; write several names as in [masters, "!m3"]`, written))
		} else if _, exists := c.Inventory.Members(written); !exists {
			c.groupName(written, "", name.Pos)
			c.hostName(written, "", name.Pos)
		}
	}
	for _, place := range play.Places {
		c.condition(place.When)
	}
}

// Variable checks the values of a variable.
func (c Checker) Variable(name string) {
	for _, value := range c.Written[name] {
		if c.mayQuote(value) {
			c.value(value)
			c.list(value)
		}
	}
}

func (c Checker) condition(condition *schema.Text) {
	if condition == nil {
		return
	}
	for _, part := range condition.Parts() {
		if !c.Ignores(part.Pos) && part.Pos.Source.Hidden == "" {
			c.expression(part.Value, part.Pos)
		}
	}
}

// mayQuote reports whether a value is the user's, and a warning may show parts of it.
func (c Checker) mayQuote(v schema.Value) bool {
	return v.Node != nil && !c.Ignores(v.Pos()) && !v.Secret() && v.Source.Hidden == ""
}

func (c Checker) report(at schema.Pos, message string) {
	c.Warn(display.Message("%s: %s", at, message))
}
