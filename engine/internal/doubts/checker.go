// Package doubts finds what is valid in a step, but can hardly be meant: a comparison that is never true, or an
// expression that is taken as text. Most doubts are warnings. A warning is shown at every run, so each one names a
// spelling that ends it, and a case that may well be meant gets none.
//
// A doubt is a slip if the step would do harm with it, such as a gate that cannot close, or braces in a file. A new run
// is refused for a slip, so each one also names a spelling for those who mean it. See uses.go.
package doubts

import (
	"cmp"
	"strings"

	"certbook/schema"
	"certbook/schema/display"

	"github.com/expr-lang/expr/types"
)

// Checker looks at the steps that the compiler has bound. They may have errors.
type Checker struct {
	Inventory *schema.Inventory
	Steps     map[string]schema.Step     // all steps, by ID
	Declared  map[string]schema.Variable // the variables of the playbook
	Written   map[string][]schema.Value  // by variable: its values as the documents have them
	HostType  types.Map                  // the type of any host in expressions, with its variables and steps

	Values  func(variable string) []any // It returns the evaluated values of a variable, or none if it is secret.
	Ignores func(schema.Pos) bool       // It is true for the documents that the user cannot change.
	Report  func(schema.Diagnostic)     // A doubt is Minor, unless it is a slip. The same one may come several times.

	step     schema.Step     // the step that is being checked, if any
	use      use             // what that step does with the value that is being checked
	followed map[readAs]bool // the variables that were checked for that step
}

// Step checks a step, given the arguments that its action has. decidesGate says whether it is a gate, an assertion, or
// a lookup that only gates read.
func (c Checker) Step(step schema.Step, arguments []schema.Field, decidesGate bool) {
	c.step, c.followed = step, map[readAs]bool{}
	c.use = useOfCondition(step, decidesGate)
	c.condition(step.When)
	if step.Each != nil {
		c.items(step.Each.Value)
	}
	if step.Retry != nil {
		c.use = useOfCondition(step, false)
		c.condition(step.Retry.Until)
	}
	for _, argument := range arguments {
		value := step.With[argument.Name]
		c.use = useOfArgument(step, argument, decidesGate)
		c.value(value)
		if !c.mayQuote(value) {
			continue
		}
		c.lostQuotes(value)
		c.swallowedArgument(argument.Name, value, arguments)
		switch {
		case argument.Name == "failed_when", argument.Name == "changed_when":
			c.expression(value.Node.Value, value.Pos())
		case step.Action.Value == "check-expiry" && argument.Name == "before":
			c.threshold(value)
		case step.Action.Value == "maintenance-window" && argument.Name == "open":
			c.hours(value)
			c.list(value)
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
			if doubt := cmp.Or(c.groupName(written, ""), c.hostName(written, "")); doubt != "" {
				c.report(name.Pos, doubt)
			}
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
		} else {
			c.followNamed(part.Value)
		}
	}
}

// mayQuote reports whether a value is the user's, and a warning may show parts of it.
func (c Checker) mayQuote(v schema.Value) bool {
	return v.Node != nil && !c.Ignores(v.Pos()) && !v.Secret() && v.Source.Hidden == ""
}

// report reports a doubt that is only worth a warning.
func (c Checker) report(at schema.Pos, message string) {
	c.reportAs(false, at, message, "")
}

// reportAs reports a doubt that may be a slip. meant tells those who mean it what to write, unless the message does.
func (c Checker) reportAs(isSlip bool, at schema.Pos, message, meant string) {
	c.Report(schema.Diagnostic{Pos: at, Message: message, Hint: meant, Minor: !isSlip || !c.use.isStrict})
}
