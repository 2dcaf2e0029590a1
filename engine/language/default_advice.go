package language

import (
	"slices"
	"strings"

	"certbook/schema"

	"github.com/expr-lang/expr/ast"
)

// This file words the default that an error suggests. It must have the type that the expression expects.

// quotedFor returns code that can be pasted at a position, even if that is between the double quotes of YAML.
func quotedFor(at schema.Pos, code string) string {
	if at.Source == nil || strings.ContainsAny(code, `'\`) {
		return code
	}
	line := []rune(at.Source.Line(at.Line))
	before := string(line[:min(max(at.Column-1, 0), len(line))])
	if strings.Count(before, `"`)%2 == 0 {
		return code
	}
	return strings.ReplaceAll(code, `"`, "'")
}

// withDefault returns what to write instead of a node that has no value, and of the fields that are selected from it.
// It changes the tree.
func withDefault(tree, node ast.Node) string {
	for {
		parent := parentOf(tree, node)
		member, isMember := parent.(*ast.MemberNode)
		if _, isChain := parent.(*ast.ChainNode); !isChain && (!isMember || member.Node != node || member.Method) {
			break
		}
		if isMember {
			member.Optional = true
		}
		node = parent
	}
	if usesIn(tree).defaulted[offsetOf(node)] {
		return node.String()
	}
	return "(" + node.String() + " ?? " + emptyValueIn(parentOf(tree, node), node) + ")"
}

// parentOf returns the node of which another one is an operand. It is nil for the root, and may be so for a part
// whose type says nothing.
func parentOf(tree, child ast.Node) ast.Node {
	return ast.Find(tree, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.ChainNode:
			return n.Node == child
		case *ast.MemberNode:
			return n.Node == child || n.Property == child
		case *ast.BinaryNode:
			return n.Left == child || n.Right == child
		case *ast.BuiltinNode:
			return slices.Contains(n.Arguments, child)
		}
		return false
	})
}

// emptyValueIn returns an empty value that can stand in the place of an operand.
func emptyValueIn(parent, operand ast.Node) string {
	switch n := parent.(type) {
	case *ast.MemberNode:
		return `""`
	case *ast.BuiltinNode:
		return emptyArgumentOf(n.Name)
	case *ast.BinaryNode:
		other := n.Left
		if other == operand {
			other = n.Right
		}
		if list, isList := other.(*ast.ArrayNode); isList && n.Operator == "in" && len(list.Nodes) > 0 {
			other = list.Nodes[0]
		}
		return emptyOperandOf(n.Operator, other, operand == n.Right)
	}
	return "false"
}

func emptyOperandOf(operator string, other ast.Node, isRight bool) string {
	if operator == "in" && isRight {
		return "[]"
	}
	switch other.(type) {
	case *ast.StringNode:
		return `""`
	case *ast.IntegerNode, *ast.FloatNode:
		return "0"
	case *ast.BoolNode:
		return "false"
	}
	switch operator {
	case "&&", "and", "||", "or", "??":
		return "false"
	case "==", "!=", "in":
		return "nil" // It can be compared with any type.
	case "contains", "startsWith", "endsWith", "matches":
		return `""`
	}
	return "0"
}

func emptyArgumentOf(function string) string {
	switch function {
	case "int", "float", "abs", "ceil", "floor", "round", "min", "max":
		return "0"
	case "string", "trim", "trimPrefix", "trimSuffix", "upper", "lower", "split", "splitAfter", "replace", "indexOf", "lastIndexOf",
		"hasPrefix", "hasSuffix", "toBase64", "fromBase64":
		return `""`
	case "keys", "values", "toPairs", "get":
		return "{}"
	case "duration":
		return `"0s"`
	case "date":
		return `"1970-01-01"`
	case "fromJSON":
		return `"{}"`
	}
	return "[]"
}
