package language

import (
	"maps"

	"certbook/schema"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/types"
)

// formerNames replaces the names that only a release had, see [schema.Former].
type formerNames struct {
	in    *Scope
	tree  ast.Node
	found func(schema.Former, ast.Node) // nil once the names were checked
}

// Visit implements ast.Visitor.
func (v formerNames) Visit(node *ast.Node) {
	switch n := (*node).(type) {
	case *ast.IdentifierNode:
		f, former := schema.FormerNames(schema.RootName, v.in.Playbook)[n.Value]
		switch {
		case !former || v.in.Types[n.Value] != nil || declares(v.tree, n.Value):
		case v.found == nil:
			ast.Patch(node, &ast.MapNode{})
		default: // so that its fields are reported as missing
			v.found(f, n)
			v.in.Types = maps.Clone(v.in.Types)
			v.in.Types[n.Value] = types.Map{}
		}
	case *ast.MemberNode:
		if name, ok := n.Property.(*ast.StringNode); ok {
			if f, replaced := v.member(node, n.Node, name); replaced && v.found != nil {
				v.found(f, name)
			}
		}
	}
}

// member replaces a step or a variable.
func (v formerNames) member(node *ast.Node, of ast.Node, name *ast.StringNode) (f schema.Former, replaced bool) {
	switch {
	case isOf(of, "steps") && !v.in.AllSteps[name.Value]:
		f = schema.FormerNames(schema.StepName, v.in.Playbook)[name.Value]
		if replaced = v.in.AllSteps[f.Now]; replaced {
			name.Value = f.Now
		}
	case isOf(of, "vars"):
		vars, _ := v.in.Types["vars"].(types.Map)
		if _, own := of.(*ast.IdentifierNode); vars[name.Value] != nil || !own && v.in.AnyHostVars[name.Value] {
			break
		}
		if f, replaced = schema.FormerNames(schema.VariableName, v.in.Playbook)[name.Value]; replaced {
			ast.Patch(node, &ast.StringNode{Value: f.Now})
		}
	}
	return f, replaced
}
