package language

import (
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

// Conjuncts returns the parts of a condition that all have to be true, such as a and b for "a && b".
// It returns nil if the condition does not parse.
func Conjuncts(condition string) []string {
	tree, err := parser.Parse(condition)
	if err != nil {
		return nil
	}
	return conjunctsOf(tree.Node)
}

func conjunctsOf(node ast.Node) []string {
	both, isBinary := node.(*ast.BinaryNode)
	if isBinary && (both.Operator == "&&" || both.Operator == "and") {
		return append(conjunctsOf(both.Left), conjunctsOf(both.Right)...)
	}
	return []string{node.String()}
}
