package language

import (
	"slices"

	"github.com/expr-lang/expr/ast"
)

// Reads reports whether the expression may read an output of a step, on any host.
func (e *Expression) Reads(step, output string) bool {
	switch {
	case !e.Members[output]:
		return false
	case e.AnyStep || e.AnyRemoteStep:
		return true
	case !slices.Contains(e.Steps, step) && !slices.Contains(e.RemoteSteps, step):
		return false
	}
	tree := e.rewrittenTree()
	uses := outputUses{step: step, output: output}
	ast.Walk(&tree, &uses)
	return uses.n > 0
}

// outputUses counts the uses of a step, except those that select something else than an output.
type outputUses struct {
	step, output string
	n            int
}

// Visit implements ast.Visitor.
func (u *outputUses) Visit(node *ast.Node) {
	m, ok := (*node).(*ast.MemberNode)
	if !ok {
		return
	}
	if u.isStep(m) {
		u.n++
	} else if name, ok := m.Property.(*ast.StringNode); ok && name.Value != u.output && u.isStep(m.Node) {
		u.n--
	}
}

func (u *outputUses) isStep(n ast.Node) bool {
	m, ok := n.(*ast.MemberNode)
	return ok && isName(m.Property, u.step) && isOf(m.Node, "steps")
}
