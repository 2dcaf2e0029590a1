package language

import (
	"slices"

	"github.com/expr-lang/expr/ast"
)

// valueUses says what an expression does with the values that it reads. The keys are the offsets of their nodes.
type valueUses struct {
	defaulted   map[int]bool // It stands before ??, or is compared with nil.
	optional    map[int]bool // It stands before or after ?.
	inDefaulted map[int]bool // A defaulted field is selected from it, as from a in a.b ?? 1.
	tested      map[int]bool // It only decides something, and does not become a part of the expression's value.

	// carried has for each use of a name of let the parts of its value that only count as tested because the name is.
	carried map[int][]int

	soughtKeys map[string]bool // The expression asks for these keys, as in "frozen" in ANSWER.
}

func usesIn(tree ast.Node) valueUses {
	u := valueUses{
		defaulted: map[int]bool{}, optional: map[int]bool{}, inDefaulted: map[int]bool{}, tested: map[int]bool{},
		carried: map[int][]int{}, soughtKeys: map[string]bool{},
	}
	ast.Walk(&tree, u)
	return u
}

// testOperators are the binary operators whose result is true or false.
var testOperators = []string{
	"==", "!=", "<", "<=", ">", ">=", "in", "contains", "startsWith", "endsWith", "matches", "&&", "and", "||", "or",
}

// Visit implements ast.Visitor.
func (u valueUses) Visit(node *ast.Node) {
	switch n := (*node).(type) {
	case *ast.BinaryNode:
		u.visitOperator(n)
	case *ast.ConditionalNode:
		u.markTested(n.Cond)
	case *ast.BuiltinNode:
		if n.Name == "len" {
			u.markTested(n)
		}
	case *ast.MemberNode:
		if n.Optional {
			u.optional[offsetOf(n)] = true
			for _, source := range sourcesOf(n.Node) {
				u.optional[offsetOf(source)] = true
			}
		}
	case *ast.VariableDeclaratorNode:
		u.visitLet(n)
	}
}

func (u valueUses) visitOperator(n *ast.BinaryNode) {
	if slices.Contains(testOperators, n.Operator) {
		u.markTested(n)
	}
	if key, isText := n.Left.(*ast.StringNode); isText && n.Operator == "in" {
		u.soughtKeys[key.Value] = true
	}
	list, isList := n.Right.(*ast.ArrayNode)
	switch {
	case n.Operator == "??", isNil(n.Right), n.Operator == "in" && isList && slices.ContainsFunc(list.Nodes, isNil):
		u.markDefaulted(n.Left)
	case isNil(n.Left):
		u.markDefaulted(n.Right)
	}
}

// visitLet passes on to the value of a name what the expression does with that name anywhere.
func (u valueUses) visitLet(let *ast.VariableDeclaratorNode) {
	isUsedIn := func(offsets map[int]bool) bool {
		return ast.Find(let.Expr, func(n ast.Node) bool {
			name, isName := n.(*ast.IdentifierNode)
			return isName && name.Value == let.Name && offsets[offsetOf(name)]
		}) != nil
	}
	if isUsedIn(u.defaulted) || isUsedIn(u.optional) {
		u.markDefaulted(let.Value)
	}
	if !isUsedIn(u.tested) {
		return
	}
	var parts []int
	ast.Find(let.Value, func(n ast.Node) bool {
		if !u.tested[offsetOf(n)] {
			parts = append(parts, offsetOf(n))
		}
		return false
	})
	ast.Find(let.Expr, func(n ast.Node) bool {
		if name, isName := n.(*ast.IdentifierNode); isName && name.Value == let.Name {
			u.carried[offsetOf(name)] = parts
		}
		return false
	})
	u.markTested(let.Value)
}

func (u valueUses) markDefaulted(node ast.Node) {
	for _, source := range sourcesOf(node) {
		u.defaulted[offsetOf(source)] = true
		member, isMember := source.(*ast.MemberNode)
		if isMember && member.Optional {
			u.markDefaulted(member.Node)
		}
		for ; isMember; member, isMember = member.Node.(*ast.MemberNode) {
			u.inDefaulted[offsetOf(member.Node)] = true
		}
	}
}

func (u valueUses) markTested(node ast.Node) {
	ast.Find(node, func(n ast.Node) bool {
		u.tested[offsetOf(n)] = true
		return false
	})
}

// sourcesOf returns the nodes whose value becomes that of a node, even if it is nil. A default only helps those: in
// trim(X) ?? "" and (X == 1) ?? true, it never applies.
func sourcesOf(node ast.Node) []ast.Node {
	switch n := node.(type) {
	case *ast.ChainNode:
		return sourcesOf(n.Node)
	case *ast.ConditionalNode:
		return append(sourcesOf(n.Exp1), sourcesOf(n.Exp2)...)
	case *ast.VariableDeclaratorNode:
		return sourcesOf(n.Expr)
	case *ast.BinaryNode:
		if slices.Contains([]string{"??", "&&", "and", "||", "or"}, n.Operator) {
			return sourcesOf(n.Right)
		}
	}
	return []ast.Node{node}
}

func isNil(node ast.Node) bool {
	_, ok := node.(*ast.NilNode)
	return ok
}
