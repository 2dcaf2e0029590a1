package language

import (
	"reflect"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
)

// memberFunction is the name of isMember in expressions. No document can call it.
const memberFunction = "is member"

// isMember reports whether a name is in a group. The engine sorts the hosts of each group.
func isMember(params ...any) (any, error) {
	hosts, _ := params[1].([]any) // A group that the inventory lacks is nil.
	compare := func(host, name any) int { return strings.Compare(host.(string), name.(string)) }
	if _, isText := params[0].(string); !isText { // A missing output is nil.
		return false, nil
	}
	_, found := slices.BinarySearchFunc(hosts, params[0], compare)
	return found, nil
}

// groupSearch replaces "NAME in groups.GROUP" by a call of isMember. Such a condition is evaluated for each host, so
// comparing the name with all members would take quadratic time.
type groupSearch struct{}

// Visit implements ast.Visitor.
func (groupSearch) Visit(node *ast.Node) {
	in, ok := (*node).(*ast.BinaryNode)
	if !ok || in.Operator != "in" || in.Left.Type() != reflect.TypeFor[string]() {
		return
	}
	if group, ok := in.Right.(*ast.MemberNode); ok && group.Node.String() == "groups" {
		call := &ast.CallNode{Callee: &ast.IdentifierNode{Value: memberFunction}, Arguments: []ast.Node{in.Left, in.Right}}
		ast.Patch(node, call)
	}
}
