package language

import (
	"reflect"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/display"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/vm"
	"github.com/expr-lang/expr/vm/runtime"
)

// CompileProgram is expr.Compile with two corrections. Texts that are both durations are compared by their length, so
// "30d" is more than "5d". And an expression with fromJSON fails if it compares values of different types, as any
// other does when it is compiled.
func CompileProgram(text string, options ...expr.Option) (*vm.Program, error) {
	program, err := expr.Compile(text, options...) // Only this checks the types of the operands.
	if err != nil {
		return nil, err
	}
	tree, err := parser.Parse(text)
	if err != nil {
		return nil, err
	}
	c := comparer{checksTypes: strings.Contains(text, "fromJSON")}
	if ast.Find(tree.Node, c.replaces) == nil {
		return program, nil
	}
	function := expr.Function(compareFunction, c.compare, new(func(any, string, any) bool))
	return expr.Compile(text, append(slices.Clip(options), function, expr.Patch(c))...)
}

// compareFunction is the name of a function that no document can call.
const compareFunction = "compare values"

// comparisons has the functions of expr by their operators.
var comparisons = map[string]func(a, b any) bool{
	"==": runtime.Equal,
	"!=": func(a, b any) bool { return !runtime.Equal(a, b) },
	"<":  runtime.Less,
	"<=": runtime.LessOrEqual,
	">":  runtime.More,
	">=": runtime.MoreOrEqual,
	"in": runtime.In,
}

// comparer replaces comparisons by calls of its method compare.
type comparer struct{ checksTypes bool }

// replaces reports whether a node is a comparison that expr may get wrong.
func (c comparer) replaces(node ast.Node) bool {
	n, ok := node.(*ast.BinaryNode)
	if !ok || comparisons[n.Operator] == nil {
		return false
	}
	return c.checksTypes || mayHaveDuration(n.Left) && mayHaveDuration(n.Right)
}

// mayHaveDuration reports whether an operand may be a duration, or a list with one.
func mayHaveDuration(operand ast.Node) bool {
	switch n := operand.(type) {
	case *ast.NilNode, *ast.BoolNode, *ast.IntegerNode, *ast.FloatNode:
		return false
	case *ast.StringNode:
		return startsWithDigit(n.Value)
	case *ast.ArrayNode:
		return slices.ContainsFunc(n.Nodes, mayHaveDuration)
	case *ast.BinaryNode:
		return n.Operator != ".."
	}
	return true
}

// Visit implements ast.Visitor.
func (c comparer) Visit(node *ast.Node) {
	if n, ok := (*node).(*ast.BinaryNode); ok && c.replaces(n) {
		ast.Patch(node, &ast.CallNode{
			Callee:    &ast.IdentifierNode{Value: compareFunction},
			Arguments: []ast.Node{n.Left, &ast.StringNode{Value: n.Operator}, n.Right},
		})
	}
}

// compare evaluates one comparison.
func (c comparer) compare(arguments ...any) (any, error) {
	left, operator, right := arguments[0], arguments[1].(string), arguments[2]
	others := []any{right}
	if operator == "in" {
		list := reflect.ValueOf(right)
		if list.Kind() != reflect.Slice {
			return runtime.In(left, right), nil
		}
		operator, others = "==", nil
		for _, item := range list.Seq2() {
			others = append(others, item.Interface())
		}
	}
	hasSameType := func(other any) bool { return left == nil || other == nil || typeName(left) == typeName(other) }
	if c.checksTypes && len(others) > 0 && !slices.ContainsFunc(others, hasSameType) {
		return nil, display.Errorf("it compares %s with %s; convert one of them with string(), int() or float()",
			typeName(left), typeName(others[0]))
	}
	isOrdering := operator != "==" && operator != "!="
	if isOrdering && (isMistypedDuration(left, right) || isMistypedDuration(right, left)) {
		return nil, display.Errorf(
			"it compares a duration with a text that is none; write durations like 5d, 12h or 30m")
	}
	length, isDuration := asDuration(left)
	return slices.ContainsFunc(others, func(other any) bool {
		if otherLength, ok := asDuration(other); ok && isDuration {
			return comparisons[operator](length.Std(), otherLength.Std())
		}
		return comparisons[operator](left, other)
	}), nil
}

// asDuration returns the length of a text such as "30d".
func asDuration(value any) (_ schema.Duration, ok bool) {
	text, _ := value.(string)
	if !startsWithDigit(text) {
		return 0, false
	}
	length, err := schema.ParseDuration(text)
	return length, err == nil
}

func startsWithDigit(text string) bool { return text != "" && text[0] >= '0' && text[0] <= '9' }

// isMistypedDuration reports whether a value is a text such as "5 days", and is compared with a duration.
// The duration "0" has no unit, so it may be meant as any other text.
func isMistypedDuration(value, other any) bool {
	text, _ := value.(string)
	_, isDuration := asDuration(text)
	_, otherIsDuration := asDuration(other)
	return otherIsDuration && other != "0" && startsWithDigit(text) && !isDuration
}

// typeName returns what documents call the type of a value that is not nil. All numbers have the same.
func typeName(value any) string {
	if v := reflect.ValueOf(value); v.CanInt() || v.CanUint() {
		return plainType("float64")
	}
	return plainType(reflect.TypeOf(value).String())
}
