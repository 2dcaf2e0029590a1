package doubts

import (
	"fmt"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"

	"github.com/expr-lang/expr/ast"
	"gopkg.in/yaml.v3"
)

// This file finds the values that silently become others: 1.30, 3 // 2, 0o640 and True.

var (
	// textOrComment matches the parts of an expression in which // is no operator.
	textOrComment = lazy.Regexp(`"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|` + "`[^`]*`" + `|(?s:/\*.*?\*/)|//.*`)

	// divisor matches the beginning of a comment that may be a number, and not a remark.
	divisor = lazy.Regexp(`^\s*(?:-?\d|[(#]|\.\w|\w+\(|(?:vars|steps|groups|hosts?)[.\[]|item\b)`)
)

// division reports a comment that would be a valid divisor.
func (c Checker) division(code string, at schema.Pos) {
	if !strings.Contains(code, "//") {
		return
	}
	for _, span := range textOrComment().FindAllStringIndex(code, -1) {
		before := code[:span[0]]
		comment, isComment := strings.CutPrefix(code[span[0]:span[1]], "//")
		beginsLine := strings.TrimSpace(before[strings.LastIndex(before, "\n")+1:]) == ""
		if isComment && !beginsLine && divisor().MatchString(comment) && parse(before+code[span[0]+1:]) != nil {
			doubt := display.Message("// begins a comment, so nothing is divided; write floor(A / B), and a comment as /* ... */")
			c.reportAs(true, at, doubt, "")
		}
	}
}

// octalNumber reports a number such as 0o640 that goes into an argument, where it is written as 416.
func (c comparisons) octalNumber(number *ast.IntegerNode) {
	code, place := []rune(c.code), number.Location()
	if !c.use.isWritten || place.To > len(code) {
		return
	}
	if written := string(code[place.From:place.To]); strings.HasPrefix(strings.ToLower(written), "0o") {
		doubt := display.Message(`%s becomes the number %d; for a mode write "0%s", with quotes, and for the number %[2]d`, written, number.Value, written[2:])
		c.reportAs(true, c.at, doubt, "")
	}
}

// shortenedNumber reports a value such as 1.30 that goes into an argument as 1.3. That happens if the default of the
// variable looks like a number. A declared type is meant.
func (c Checker) shortenedNumber(name string, value schema.Value) {
	if !c.use.isWritten || c.Declared[name].Type != "" {
		return
	}
	written, isUnusual := value.Plain().(string)
	if !isUnusual || value.Node.Tag != "!!int" && value.Node.Tag != "!!float" || slices.Contains(textsOf(c.Values(name)), written) {
		return
	}
	var decoder schema.Decoder
	number := decoder.Read(value, "number")
	if decoder.Empty() && slices.Contains(c.Values(name), number) {
		c.reportAs(true, value.Pos(), display.Message("%s becomes %v, because the default of %s is a number; "+
			"put that default in quotes, or write %[2]v if you mean the number", written, number, name), "")
	}
}

// capitalBooleans reports True or yes within a list or mapping, if it is compared with true or false. It is a text
// there, because Kubernetes writes the status of a condition that way.
func (c comparisons) capitalBooleans(comparison *ast.BinaryNode) {
	operand, other := comparison.Left, comparison.Right
	if isBoolean(operand) {
		operand, other = other, operand
	}
	if list, isList := other.(*ast.ArrayNode); isList && len(list.Nodes) == 1 {
		other = list.Nodes[0]
	}
	if !isBoolean(other) || !slices.Contains([]string{"==", "!=", "in"}, comparison.Operator) {
		return
	}
	key, isPart := keyOf(operand)
	if comparison.Operator == "in" && operand == comparison.Right {
		key, isPart = "", true
	}
	if !isPart {
		return
	}
	for _, value := range c.readBy(c.code) {
		for _, part := range partsAt(value, key) {
			text, isText := part.Plain().(string)
			word := strings.ToLower(text)
			isAlsoComparedAsText := strings.Contains(c.code, `"`+text+`"`) || strings.Contains(c.code, "'"+text+"'")
			if meant := booleanWords[word]; isText && meant != "" && part.Node.Style == 0 && !isAlsoComparedAsText {
				doubt := display.Message("%s is a text here, so it is neither true nor false; write %s, or %[1]q for the text", text, meant)
				c.reportAs(true, part.Pos(), doubt, fmt.Sprintf("it is compared at %s", c.at))
			}
		}
	}
}

var booleanWords = map[string]string{"true": "true", "yes": "true", "on": "true", "false": "false", "no": "false", "off": "false"}

func isBoolean(node ast.Node) bool {
	_, isLiteral := node.(*ast.BoolNode)
	return isLiteral || slices.Contains([]string{"True", "TRUE", "False", "FALSE"}, pathOf(node))
}

// keyOf returns the key that a node reads from a mapping, or "" for an item of a list. isPart is false for any other
// node, such as a whole variable or something that a step has returned.
func keyOf(node ast.Node) (key string, isPart bool) {
	switch n := node.(type) {
	case *ast.ChainNode:
		return keyOf(n.Node)
	case *ast.BinaryNode:
		if n.Operator == "??" {
			return keyOf(n.Left)
		}
	case *ast.PointerNode:
		return "", true
	case *ast.IdentifierNode:
		return "", n.Value == "item"
	case *ast.MemberNode:
		if field, isField := n.Property.(*ast.StringNode); isField {
			key = field.Value
		} else if _, isIndex := n.Property.(*ast.IntegerNode); !isIndex {
			key = anyKey
		}
		return key, !variablePath().MatchString(pathOf(n)) && !strings.Contains(n.Node.String(), "steps.")
	}
	return "", false
}

// anyKey stands for a key that the expression computes, as in vars.frozen[host.name].
const anyKey = "\x00"

// partsAt returns the scalars that have a key in any mapping of a value, or for "" those that are items of a list.
func partsAt(v schema.Value, key string) (parts []schema.Value) {
	for i, node := range v.Node.Content {
		child := schema.Value{Node: node, Source: v.Source}
		isItem := v.Node.Kind == yaml.SequenceNode && key == ""
		hasKey := v.Node.Kind == yaml.MappingNode && i%2 == 1 && (key == anyKey || v.Node.Content[i-1].Value == key)
		if node.Kind == yaml.ScalarNode && (isItem || hasKey) {
			parts = append(parts, child)
		}
		parts = append(parts, partsAt(child, key)...)
	}
	return parts
}
