package language

import (
	"slices"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
)

// MayHold reports whether a condition can be true in an environment in which some values are unknown; see
// [UnknownOutputs]. A part of it that reads such a value, or that fails, may be true or false.
func (e *Expression) MayHold(env map[string]any) bool {
	return e.mayBe(true, e.rewrittenTree(), env)
}

// mayBe reports whether a part of a condition can have a value.
func (e *Expression) mayBe(value bool, node ast.Node, env map[string]any) bool {
	switch n := node.(type) {
	case *ast.UnaryNode:
		if n.Operator == "!" || n.Operator == "not" {
			return e.mayBe(!value, n.Node, env)
		}
	case *ast.ConditionalNode:
		return e.mayBe(true, n.Cond, env) && e.mayBe(value, n.Exp1, env) || e.mayBe(false, n.Cond, env) && e.mayBe(value, n.Exp2, env)
	case *ast.BinaryNode:
		isAnd := n.Operator == "&&" || n.Operator == "and"
		isOr := n.Operator == "||" || n.Operator == "or"
		if isAnd && value || isOr && !value {
			return e.mayBe(value, n.Left, env) && e.mayBe(value, n.Right, env)
		}
		if isAnd || isOr {
			return e.mayBe(value, n.Left, env) || e.mayBe(value, n.Right, env)
		}
	}
	part := *e
	part.code = node.String()
	program, err := CompileProgram(part.code, slices.Concat([]expr.Option{expr.Env(e.types)}, e.options)...)
	if err != nil {
		return true
	}
	part.program = program
	if part.tryUnknownOutputs(env) != nil {
		return true
	}
	if withEmptyOutputs, ok := env[Fallback].(func(map[string]any) map[string]any); ok && part.tryUnknownOutputs(withEmptyOutputs(env)) != nil {
		return true
	}
	result, err := part.EvalBool(env)
	return err != nil || result == value
}
