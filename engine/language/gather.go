package language

import (
	"fmt"
	"strings"

	"certbook/schema/lazy"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"
)

// gather and gather_by_host collect an output from all hosts. They are not functions, but short forms of
// expressions over values(hosts). So the compiler checks their names and types, and sees that they read all hosts.

// outputPath matches STEP.OUTPUT, which may be followed by fields of that output.
var outputPath = lazy.Regexp(`^[a-z]\w*(\.\w+)+$`)

// gatherer replaces calls of gather and gather_by_host by their long forms.
type gatherer struct {
	invalid func(call *ast.CallNode, name string) // It is nil once the expression was checked.
}

// Visit implements ast.Visitor.
func (g gatherer) Visit(node *ast.Node) {
	call, ok := (*node).(*ast.CallNode)
	if !ok {
		return
	}
	callee, ok := call.Callee.(*ast.IdentifierNode)
	if !ok || callee.Value != "gather" && callee.Value != "gather_by_host" {
		return
	}
	tree, err := parser.Parse(longForm(callee.Value, call.Arguments))
	if err == nil {
		ast.Walk(&tree.Node, locator(call.Arguments[0].Location()))
		ast.Patch(node, tree.Node)
	} else if g.invalid != nil {
		g.invalid(call, callee.Value)
	}
}

// longForm returns the expression that a call stands for, or "" if its arguments are wrong.
func longForm(function string, arguments []ast.Node) string {
	var outputs []string // as expressions on the current host
	for _, argument := range arguments {
		path, ok := argument.(*ast.StringNode)
		if !ok || !outputPath().MatchString(path.Value) {
			return ""
		}
		outputs = append(outputs, ".steps?."+strings.ReplaceAll(path.Value, ".", "?."))
	}
	if len(outputs) == 0 {
		return ""
	}
	first := strings.Join(outputs, " ?? ")
	if function == "gather" {
		return fmt.Sprintf("flatten(map(values(hosts), %s ?? []))", first)
	}
	return fmt.Sprintf("fromPairs(map(filter(values(hosts), (%s) != nil), [.name, %[1]s ?? nil]))", first)
}

// locator gives all nodes the same location.
type locator file.Location

// Visit implements ast.Visitor.
func (l locator) Visit(node *ast.Node) { (*node).SetLocation(file.Location(l)) }
