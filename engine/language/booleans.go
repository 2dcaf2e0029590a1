package language

import (
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
	"gopkg.in/yaml.v3"
)

// capitalBooleans lets expressions write true and false in all the ways that YAML allows.
type capitalBooleans struct{ tree ast.Node }

// Visit implements ast.Visitor.
func (v capitalBooleans) Visit(node *ast.Node) {
	name, isName := (*node).(*ast.IdentifierNode)
	if !isName {
		return
	}
	isTrue := name.Value == "True" || name.Value == "TRUE"
	isFalse := name.Value == "False" || name.Value == "FALSE"
	if (isTrue || isFalse) && !declares(v.tree, name.Value) {
		ast.Patch(node, &ast.BoolNode{Value: isTrue})
	}
}

// BooleanVariables returns the variables that a condition uses as true or false, as in "vars.a && not vars.b".
func BooleanVariables(condition string) []string { return booleanVariables(condition, true) }

// BooleanVariablesIn is BooleanVariables for each ${...} in a value.
func BooleanVariablesIn(value *yaml.Node) []string {
	if value == nil {
		return nil
	}
	var names []string
	pieces, _ := Split(value.Value)
	for _, piece := range pieces {
		if piece.isCode {
			names = append(names, booleanVariables(piece.code, false)...)
		}
	}
	for _, part := range value.Content {
		names = append(names, BooleanVariablesIn(part)...)
	}
	return names
}

func booleanVariables(code string, isCondition bool) []string {
	tree, err := parser.Parse(code)
	if err != nil { // Compiling reports it.
		return nil
	}
	ast.Walk(&tree.Node, capitalBooleans{tree.Node})
	var found booleanOperands
	if isCondition {
		found.add(tree.Node)
	}
	ast.Walk(&tree.Node, &found)
	return found
}

// booleanOperands collects the variables that stand where only true or false can.
type booleanOperands []string

// Visit implements ast.Visitor.
func (found *booleanOperands) Visit(node *ast.Node) {
	switch n := (*node).(type) {
	case *ast.ConditionalNode:
		found.add(n.Cond)
	case *ast.UnaryNode:
		if n.Operator == "!" || n.Operator == "not" {
			found.add(n.Node)
		}
	case *ast.BinaryNode:
		_, hasBooleanSide := n.Right.(*ast.BoolNode)
		if hasBooleanSide || slices.Contains([]string{"&&", "||", "and", "or"}, n.Operator) {
			found.add(n.Left)
			found.add(n.Right)
		}
	}
}

func (found *booleanOperands) add(operand ast.Node) {
	if name, isVariable := strings.CutPrefix(operand.String(), "vars."); isVariable {
		*found = append(*found, name)
	}
}
