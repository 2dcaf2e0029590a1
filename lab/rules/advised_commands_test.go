package rules_test

import (
	"go/ast"
	"regexp"
	"strings"
	"testing"
)

// unquotedCommand matches a command line in a text, unless it is in single quotes.
var unquotedCommand = regexp.MustCompile(`(^|[^'])certbook (run|check|plan)\b`)

// An action does not know the inventory, so a command in its error would act on the local machine when pasted. Single
// quotes mark it as a name. The whole command follows in the route of the check after the failure.
func TestCommandsInErrorsOfActionsAreQuoted(t *testing.T) {
	for _, s := range sources(t) {
		if !strings.HasPrefix(s.path, "actions/") {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && makesError(call) && namesBareCommand(call) {
				t.Errorf("%s: put the command into single quotes, or name 'certbook check', which shows it", s.set.Position(n.Pos()))
			}
			return true
		})
	}
}

func makesError(call *ast.CallExpr) bool {
	function, ok := call.Fun.(*ast.SelectorExpr)
	return ok && (function.Sel.Name == "Errorf" || isFromPackage(function, "errors"))
}

func isFromPackage(name *ast.SelectorExpr, pkg string) bool {
	prefix, ok := name.X.(*ast.Ident)
	return ok && prefix.Name == pkg
}

// namesBareCommand reports whether an expression has an unquoted command, or turns a value of advice into text.
func namesBareCommand(expression ast.Node) (found bool) {
	ast.Inspect(expression, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BasicLit:
			found = found || unquotedCommand.MatchString(n.Value)
		case *ast.Ident:
			found = found || n.Name == "RotateCommand"
		case *ast.SelectorExpr:
			found = found || isFromPackage(n, "advice") && n.Sel.Name == "Run"
		}
		return true
	})
	return found
}
