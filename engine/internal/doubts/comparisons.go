package doubts

import (
	"fmt"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

var (
	commandOutput = lazy.Regexp(`^(?:.*\bsteps\.(\w+)\.)?(?:stdout|stderr)$`)
	exitStatus    = lazy.Regexp(`^(steps\.\w+\.)?rc$`)
	numberAsText  = lazy.Regexp(`^(?:[1-9]\d*(?:\.\d+)*|v\d+(?:\.\d+)*|v?\d+\.\d+\.\d+(?:[-+][\w.+-]+)?)$`)
	placeholder   = lazy.Regexp(`^(?:\$\{|\{\{) *([a-z][\w.]*) *\}\}?$`)

	// dropsNewline matches the commands that are known to print no newline at their end.
	dropsNewline = lazy.Regexp(`\bprintf(?:[^\w/.-]|$)|\becho\W+-n|\btr\W+-\w*d|\bhead\W+-c|\bjq\b.*\W-(?:\w*j|-join)|\bORS\b`)

	// printsAsItIs matches the commands that add no newline to what they fetch or format.
	printsAsItIs = lazy.Regexp(`\b(?:curl|wget)(?:[^\w/.-]|$)|(?:-o|--output)\W*(?:jsonpath|template)|\bjsonpath=|(?:\bgo-|--)template|` +
		`%\{|\bbase64\W+-+d|--raw(?:[^-]|$)`)

	// endsWithFilter matches a script that ends with a pipe into a program which prints whole lines.
	endsWithFilter = lazy.Regexp(`[^|]\|\s*(?:jq|yq|grep|awk|cut|sort|wc) (?:'[^']*'|"[^"]*"|[^|;&>)'"\x60\n])*\s*$`)

	weekdayOrder = lazy.Regexp(`[<>]=?\s*["'](Mon|Tue|Wed|Thu|Fri|Sat|Sun)([a-z]*day)?[ "']`)
)

// expression checks an expression, and the variables that it reads.
func (c Checker) expression(code string, at schema.Pos) {
	tree := parse(code)
	if tree == nil {
		return
	}
	if weekdayOrder().MatchString(code) {
		c.report(at, display.Message("this compares names of weekdays by the alphabet, so Mon is between Fri and Sat; "+
			"use the action maintenance-window"))
	}
	c.division(code, at)
	uses := usesOfNodes(tree.Node, c.use)
	ast.Walk(&tree.Node, comparisons{Checker: c, code: code, tree: tree, at: at, uses: uses})
}

// parse returns nil for an expression that is invalid, or has a ${...} that is replaced first.
func parse(code string) *parser.Tree {
	const maxLength = 16 << 10 // The compiler has refused a longer one, which could overflow the stack.
	if len(code) > maxLength {
		return nil
	}
	tree, err := parser.Parse(code)
	if err != nil {
		return nil
	}
	return tree
}

// comparisons visits the nodes of one expression.
type comparisons struct {
	Checker
	code string
	tree *parser.Tree
	at   schema.Pos
	uses map[ast.Node]use

	comparison *ast.BinaryNode // the node that is being checked
}

// Visit implements ast.Visitor.
func (c comparisons) Visit(node *ast.Node) {
	c.use = c.uses[*node]
	c.follow(*node)
	if number, isNumber := (*node).(*ast.IntegerNode); isNumber {
		c.octalNumber(number)
	}
	n, ok := (*node).(*ast.BinaryNode)
	if !ok {
		return
	}
	c.comparison = n
	c.capitalBooleans(n)
	left, right := c.valuesOf(n.Left), c.valuesOf(n.Right)
	switch n.Operator {
	case "==", "!=":
		c.equality(n.Left, right)
		c.equality(n.Right, left)
		c.types(n, left, right)
		c.quotedExpression(n.Left)
		c.quotedExpression(n.Right)
	case "in":
		c.equality(n.Left, itemsOf(right))
		c.types(n, left, itemsOf(right))
		c.search(n, left, itemsOf(right))
		c.membership(textsOf(left), pathOf(n.Right))
		c.quotedExpression(n.Left)
	case "endsWith":
		c.untrimmed(n.Left, textsOf(right))
	case "matches":
		if patterns := textsOf(right); slices.ContainsFunc(patterns, endOfWord().MatchString) {
			c.untrimmed(n.Left, patterns)
		}
	case "<", "<=", ">", ">=":
		c.order(n, n.Left, right)
		c.order(n, n.Right, left)
	case "??":
		if group, isGroup := strings.CutPrefix(pathOf(n.Left), "groups."); isGroup {
			c.neverTrue(c.groupName(group, c.code), fmt.Sprintf("get(groups, %q)", group))
		}
	}
}

// neverEqual reports a doubt, unless it is "", by which the operands of the comparison never match. Whoever means that
// can hide an operand in string(), whose value nothing here follows.
func (c comparisons) neverEqual(doubt string, operand ast.Node) {
	c.neverTrue(doubt, fmt.Sprintf("string(%s)", operand))
}

// neverTrue reports such a doubt. It is a slip if a match should close a gate. If a match should open it, the gate
// holds, and its author may know better than the compiler. meant is what to write then, or "".
func (c comparisons) neverTrue(doubt, meant string) {
	if doubt == "" {
		return
	}
	closes := c.use.closes
	if c.comparison.Operator == "!=" {
		closes = closes.negated()
	}
	hint := "as it is, this cannot close the gate in step " + c.step.ID.Value
	if meant != "" {
		hint += "; if you mean it, write " + meant
	}
	c.reportAs(closes&ifTrue != 0, c.at, doubt, hint)
}

// endOfWord matches a regular expression without flags that wants a word at the very end, such as ^active$.
var endOfWord = lazy.Regexp(`^[^?\\]*[\w)]\$$`)

// equality checks an operand that is compared with some values.
func (c comparisons) equality(operand ast.Node, values []any) {
	c.untrimmed(operand, textsOf(values))
	if pathOf(operand) == "host.name" {
		for _, name := range textsOf(values) {
			c.neverEqual(c.hostName(name, c.code), operand)
		}
	}
}

// membership checks the names that are looked for in a list of hosts or groups.
func (c comparisons) membership(names []string, list string) {
	for _, name := range names {
		switch {
		case list == "host.groups" && name == "all":
			c.neverEqual(display.Message(`host.groups never has "all"; remove this comparison`), c.comparison.Left)
		case list == "groups", strings.HasSuffix(list, ".groups") && (strings.HasPrefix(list, "host") || list == ".groups"):
			c.neverEqual(c.groupName(name, c.code), c.comparison.Left)
		case list == "hosts", strings.HasPrefix(list, "groups."):
			c.neverEqual(c.hostName(name, c.code), c.comparison.Left)
		}
	}
}

// untrimmed warns if the output of a command is compared with a text that lacks the newline.
func (c comparisons) untrimmed(operand ast.Node, texts []string) {
	if call, ok := operand.(*ast.BuiltinNode); ok && (call.Name == "lower" || call.Name == "upper") && len(call.Arguments) == 1 {
		operand = call.Arguments[0]
	}
	path := pathOf(operand)
	match := commandOutput().FindStringSubmatch(path)
	hasNewline := func(text string) bool { return strings.HasSuffix(text, "\n") }
	if match == nil || strings.Join(texts, "") == "" || slices.ContainsFunc(texts, hasNewline) {
		return
	}
	command := c.step
	if id := match[1]; id != "" {
		command = c.stepCalled(id, c.at)
	}
	doubt := display.Message("%s keeps the newline at the end of the output, so it does not match a word; write trim(%s)", path, path)
	switch {
	case command.With["argv"].Node == nil: // Nothing is known about the output of a plugin.
		c.report(c.at, doubt)
	case c.printsNewline(command):
		c.neverEqual(doubt, operand)
	}
}

// printsNewline reports whether the output of a step's command ends with a newline, as that of most programs does.
func (c Checker) printsNewline(step schema.Step) bool {
	var values []schema.Value
	for _, value := range []schema.Value{step.With["argv"], step.With["stdin"]} {
		if value.Node != nil {
			values = slices.Concat(values, []schema.Value{value}, c.sourcesOf(value.String()))
		}
	}
	line, isFiltered := "", false
	for _, value := range values {
		for word := range scalars(value) {
			line += word.Node.Value + " "
			isFiltered = isFiltered || endsWithFilter().MatchString(word.Node.Value)
		}
	}
	return !dropsNewline().MatchString(line) && (isFiltered || !printsAsItIs().MatchString(line))
}

// stepCalled returns the step that has an ID in the document of a position. An include may have renamed it.
func (c Checker) stepCalled(id string, at schema.Pos) schema.Step {
	if renamed := at.Source.StepIDs[id]; renamed != "" {
		id = renamed
	}
	return c.Steps[id]
}

// types warns if values are compared that never have the same type, or that differ in nothing but their type.
func (c comparisons) types(comparison *ast.BinaryNode, left, right []any) {
	const maxPairs = 10_000
	if len(left)*len(right) > maxPairs {
		return
	}
	for _, a := range left {
		hasType := func(b any) bool { return kindOf(b) == kindOf(a) || kindOf(b) == "" }
		looksEqual := func(b any) bool { return strings.EqualFold(fmt.Sprint(a), fmt.Sprint(b)) }
		twins := slices.DeleteFunc(slices.Clone(right), func(b any) bool { return !looksEqual(b) })
		if len(twins) == 0 && len(left) == 1 {
			twins = right
		}
		if kindOf(a) != "" && len(twins) > 0 && !slices.ContainsFunc(twins, hasType) {
			c.neverTrue(display.Message("%s compares a %s with a %s, and these are never equal; write both with quotes, or both without",
				comparison.String(), kindOf(a), kindOf(twins[0])), "")
		}
	}
}

// order warns if a variable or an output is put in order with a number that is a text.
func (c comparisons) order(comparison *ast.BinaryNode, operand ast.Node, values []any) {
	mayHaveAnyLength := strings.HasPrefix(pathOf(operand), "vars.") || strings.Contains(operand.String(), "stdout")
	if mayHaveAnyLength && slices.ContainsFunc(textsOf(values), numberAsText().MatchString) {
		c.report(c.at, display.Message(`%s compares texts by the alphabet, so "10" is less than "9"; compare int(X), or of a version int(split(X, ".")[1])`, comparison.String()))
	}
}

// quotedExpression warns of an operand such as "${vars.first}" or "vars.first", which is only a text.
func (c comparisons) quotedExpression(operand ast.Node) {
	text, ok := operand.(*ast.StringNode)
	isReplacedFirst := c.at == c.step.With["failed_when"].Pos() || c.at == c.step.With["changed_when"].Pos()
	if !ok || isReplacedFirst {
		return
	}
	code := placeholder().ReplaceAllString(text.Value, "$1")
	if code != text.Value && c.Written[code] != nil {
		code = "vars." + code
	}
	if c.isExpression(code) {
		c.neverEqual(display.Message("%q is only a text here; write %s, without quotes", text.Value, code), operand)
	}
}

// pathOf returns a name with its fields, such as steps.ask.stdout, or "" for any other node. A default is ignored.
func pathOf(node ast.Node) string {
	switch n := node.(type) {
	case *ast.IdentifierNode:
		return n.Value
	case *ast.ChainNode:
		return pathOf(n.Node)
	case *ast.BinaryNode:
		if n.Operator == "??" {
			return pathOf(n.Left)
		}
	case *ast.MemberNode:
		if field, ok := n.Property.(*ast.StringNode); ok {
			return pathOf(n.Node) + "." + field.Value
		}
	}
	return ""
}

// valuesOf returns the values that an operand has on any host, as far as they are known before the run.
func (c comparisons) valuesOf(node ast.Node) (values []any) {
	path := strings.Replace(pathOf(node), "host.vars.", "vars.", 1)
	if name, isVariable := strings.CutPrefix(path, "vars."); isVariable && !strings.Contains(name, ".") {
		return c.Values(name)
	}
	if exitStatus().MatchString(path) {
		return []any{0}
	}
	if path == "item" && c.step.Each != nil && !strings.Contains(c.step.Each.String(), "${") {
		return itemsOf([]any{c.step.Each.Plain()})
	}
	switch n := node.(type) {
	case *ast.StringNode:
		return []any{n.Value}
	case *ast.IntegerNode:
		return []any{n.Value}
	case *ast.FloatNode:
		return []any{n.Value}
	case *ast.BoolNode:
		return []any{n.Value}
	case *ast.ArrayNode:
		for _, item := range n.Nodes {
			values = append(values, c.valuesOf(item)...)
		}
		return []any{values}
	case *ast.MemberNode:
		field, isField := n.Property.(*ast.StringNode)
		if !isField {
			return itemsOf(c.valuesOf(n.Node))
		}
		for _, parent := range c.valuesOf(n.Node) {
			if mapping, ok := parent.(map[string]any); ok {
				values = append(values, mapping[field.Value])
			}
		}
	}
	return values
}

func itemsOf(lists []any) (items []any) {
	for _, value := range lists {
		list, _ := value.([]any)
		items = append(items, list...)
	}
	return items
}

func textsOf(values []any) (texts []string) {
	for _, value := range values {
		if text, ok := value.(string); ok {
			texts = append(texts, text)
		}
	}
	return texts
}

// kindOf returns the type of a scalar as a playbook declares it, or "" for any other value.
func kindOf(value any) string {
	switch value.(type) {
	case string:
		return "text"
	case int, float64:
		return "number"
	case bool:
		return "boolean"
	}
	return ""
}
