package language

import (
	"certbook/schema"

	"github.com/expr-lang/expr/ast"
)

// Change is the name under which steps at a place read the outputs of the step that opens the place.
const Change = "change"

// stepRenamer replaces the ids that a document uses by those that the steps have in the plan. They differ in
// a file that is included with a name, and at a place.
type stepRenamer struct {
	source   func(ast.Node) *schema.Source // returns the document that a node is from
	atPlaces map[string]string             // see Scope.PlacedIDs
}

// Visit implements ast.Visitor.
func (r stepRenamer) Visit(node *ast.Node) {
	m, ok := (*node).(*ast.MemberNode)
	if !ok || !isOf(m.Node, "steps") {
		return
	}
	id, ok := m.Property.(*ast.StringNode)
	if !ok {
		return
	}
	if src := r.source(id); src != nil && src.StepIDs[id.Value] != "" {
		id.Value = src.StepIDs[id.Value]
	}
	if placed := r.atPlaces[id.Value]; placed != "" {
		id.Value = placed
	}
}

// changeReplacer replaces the name Change by the result of the step with this id.
type changeReplacer string

// Visit implements ast.Visitor.
func (id changeReplacer) Visit(node *ast.Node) {
	name, ok := (*node).(*ast.IdentifierNode)
	if !ok || name.Value != Change {
		return
	}
	var result ast.Node = &ast.MemberNode{Node: &ast.IdentifierNode{Value: "steps"}, Property: &ast.StringNode{Value: string(id)}}
	ast.Walk(&result, locator(name.Location()))
	ast.Patch(node, result)
}

// rewrites returns the visitors that bring the tree of an expression into the form that is checked and run.
func rewrites(tree ast.Node, text string, at Places, in Scope) []ast.Visitor {
	source := func(n ast.Node) *schema.Source { return at(byteIndex(text, n.Location().From)).Source }
	list := []ast.Visitor{gatherer{}, stepRenamer{source, in.PlacedIDs}}
	if in.Place != "" && !declares(tree, Change) {
		list = append(list, changeReplacer(in.Place))
	}
	return list
}

// declares reports whether an expression has a name of its own, with let.
func declares(tree ast.Node, name string) bool {
	return ast.Find(tree, func(n ast.Node) bool {
		let, ok := n.(*ast.VariableDeclaratorNode)
		return ok && let.Name == name
	}) != nil
}
