package doubts

import (
	"reflect"
	"slices"
	"strings"

	"certbook/engine/language"
	"certbook/schema"
	"certbook/schema/lazy"

	"github.com/expr-lang/expr/ast"
)

// Whether a doubt is a slip depends on what a step does with the value. Braces do harm in a file, but not in a message.
// So a variable is checked for each step that reads it, as if its value stood there.

// use says what a step does with a value.
type use struct {
	isStrict  bool    // A doubt can be a slip. That is not so in print, and in a step whose failure is only a warning.
	isText    bool    // It is free text, such as a script or a message, and not a name, a path or a duration.
	isFile    bool    // It becomes the text of a file.
	isMessage bool    // It is only shown to a person.
	isWritten bool    // It goes into an argument as it is, so it matters how a number is spelled.
	closes    closing // This is the value with which it closes a gate.
}

// closing says which values of a condition close a gate.
type closing int

const (
	never closing = iota
	ifTrue
	ifFalse
	eitherWay = ifTrue | ifFalse // The condition is part of an expression that is too complex to tell.
)

func (c closing) negated() closing {
	switch c {
	case ifTrue:
		return ifFalse
	case ifFalse:
		return ifTrue
	}
	return c
}

var (
	messageArguments = []string{"message", "warning", "reason"}
	textArguments    = []string{"text", "stdin", "env", "body", "headers", "manifest"}
)

func isStrict(step schema.Step) bool { return step.Action.Value != "print" && step.OnError != "warn" }

// useOfCondition returns the use of a step's when. A gate that is skipped is open.
func useOfCondition(step schema.Step, decidesGate bool) use {
	if decidesGate {
		return use{isStrict: isStrict(step), closes: ifTrue}
	}
	return use{isStrict: isStrict(step)}
}

func useOfArgument(step schema.Step, argument schema.Field, decidesGate bool) use {
	u := use{isStrict: isStrict(step), isFile: step.Action.Value == "write-file" && argument.Name == "text"}
	u.isMessage = slices.Contains(messageArguments, argument.Name)
	u.isText = u.isMessage || argument.Command || slices.Contains(textArguments, argument.Name)
	u.isWritten = argument.Type.Kind() != reflect.Int && argument.Type.Kind() != reflect.Float64
	switch {
	case decidesGate && argument.Name == "that":
		u.closes = ifFalse
	case decidesGate && (argument.Name == "failed_when" || argument.Name == "changed_when"):
		u.closes = eitherWay
	}
	return u
}

// usesOfNodes returns the use of each node of an expression, given that of the whole.
func usesOfNodes(root ast.Node, whole use) map[ast.Node]use {
	uses := map[ast.Node]use{}
	ast.Find(root, func(node ast.Node) bool { // This is the use of a node about which nothing more is known.
		part := whole
		part.isWritten = false
		if whole.closes != never {
			part.closes = eitherWay
		}
		uses[node] = part
		return false
	})
	inherit(uses, root, whole)
	return uses
}

// inherit gives a node its use, and passes that on to the nodes whose value or truth becomes its own.
func inherit(uses map[ast.Node]use, node ast.Node, u use) {
	uses[node] = u
	negated := u
	negated.closes = u.closes.negated()
	var heirs []ast.Node
	switch n := node.(type) {
	case *ast.UnaryNode:
		if n.Operator == "not" || n.Operator == "!" {
			inherit(uses, n.Node, negated)
		}
	case *ast.BinaryNode:
		isJoined := n.Operator == "+" && (isText(n.Left) || isText(n.Right))
		if isJoined || slices.Contains([]string{"&&", "and", "||", "or", "??"}, n.Operator) {
			heirs = []ast.Node{n.Left, n.Right}
		}
		if list, hasDefault := n.Right.(*ast.BinaryNode); n.Operator == "in" && hasDefault { // A missing list has no match.
			uses[list] = u
		}
	case *ast.ConditionalNode:
		heirs = []ast.Node{n.Exp1, n.Exp2}
	case *ast.ArrayNode:
		heirs = n.Nodes
	case *ast.MapNode:
		heirs = n.Pairs
	case *ast.PairNode:
		heirs = []ast.Node{n.Value}
	case *ast.ChainNode:
		heirs = []ast.Node{n.Node}
	case *ast.PredicateNode:
		heirs = []ast.Node{n.Node}
	case *ast.BuiltinNode:
		switch n.Name {
		case "any", "all", "toJSON":
			heirs = n.Arguments
		case "none":
			inherit(uses, n.Arguments[len(n.Arguments)-1], negated)
		case "string":
			u.isWritten, heirs = true, n.Arguments
		case "replace": // The expression may fill in the braces itself.
			for _, argument := range n.Arguments {
				inherit(uses, argument, use{isStrict: u.isStrict, isMessage: true, closes: uses[argument].closes})
			}
		}
	}
	for _, heir := range heirs {
		inherit(uses, heir, u)
	}
}

// isText reports whether a node is certain to be a text.
func isText(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.StringNode:
		return true
	case *ast.BinaryNode:
		return n.Operator == "+" && (isText(n.Left) || isText(n.Right))
	}
	return false
}

// readAs is a variable, or the item of the step, with one of its uses.
type readAs struct {
	path string
	use  use
}

// follow checks the values of a node that reads a variable or the item.
func (c Checker) follow(node ast.Node) {
	if operator, isBinary := node.(*ast.BinaryNode); isBinary && operator.Operator == "??" {
		return // Its operands are visited too.
	}
	path := pathOf(node)
	if path == language.Item && c.step.Each != nil {
		c.followPath(path)
	} else if match := variablePath().FindStringSubmatch(path); match != nil {
		c.followPath("vars." + match[1])
	}
}

var (
	variablePath  = lazy.Regexp(`^(?:host\.|hosts\.\S+\.)?vars\.(\w+)$`)
	namedVariable = lazy.Regexp(`\bvars(?:\??\.|\[\\?["'])(\w+)`)
)

// followNamed checks the variables that a text of a built-in playbook names. That is much quicker than to parse it.
func (c Checker) followNamed(text string) {
	if !strings.Contains(text, "vars") {
		return
	}
	c.use = use{isStrict: c.use.isStrict, isMessage: c.use.isMessage}
	for _, match := range namedVariable().FindAllStringSubmatch(text, -1) {
		c.followPath("vars." + match[1])
	}
}

func (c Checker) followPath(path string) {
	if !c.use.isStrict || c.followed[readAs{path, c.use}] { // Checker.Variable gives the warnings.
		return
	}
	c.followed[readAs{path, c.use}] = true
	name, isVariable := strings.CutPrefix(path, "vars.")
	values := c.Written[name]
	if !isVariable {
		values = []schema.Value{c.step.Each.Value}
	}
	for _, value := range values {
		c.value(value)
		if c.mayQuote(value) {
			c.list(value)
			c.shortenedNumber(name, value)
		}
	}
}

// readBy returns the written values of the variables that a text reads, and the items of the step if it reads those.
func (c Checker) readBy(text string) []schema.Value {
	values := c.sourcesOf(text)
	if each := c.step.Each; each != nil && c.mayQuote(each.Value) && strings.Contains(text, language.Item) {
		values = slices.Concat(values, []schema.Value{each.Value}, c.sourcesOf(each.String()))
	}
	return values
}

// sourcesOf returns the written values of the variables that a text names, and of those that these name in turn.
func (c Checker) sourcesOf(text string) (values []schema.Value) {
	isKnown := map[string]bool{}
	for texts := []string{text}; len(texts) > 0; texts = texts[1:] {
		for _, match := range namedVariable().FindAllStringSubmatch(texts[0], -1) {
			if isKnown[match[1]] {
				continue
			}
			isKnown[match[1]] = true
			for _, value := range c.Written[match[1]] {
				if c.mayQuote(value) {
					values, texts = append(values, value), append(texts, value.String())
				}
			}
		}
	}
	return values
}
