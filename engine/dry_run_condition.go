package engine

import (
	"slices"

	"certbook/engine/language"
	"certbook/schema"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

// A plan does not know the result of a step that would change something. A condition that reads such a result may be
// false all the same, as vars.site == "production" && steps.conf.changed is on another site.

// conditionPart is a condition that is divided at its logical operators. The zero value stands for any result.
type conditionPart struct {
	operator string // "and", "or" or "not"; "" if the part is a single expression
	operands []conditionPart
	single   *language.Expression
}

var logicalOperators = map[string]string{"&&": "and", "and": "and", "||": "or", "or": "or", "!": "not", "not": "not"}

// divideCondition compiles the parts of a condition. Errors and warnings are only reported for the whole.
func divideCondition(when schema.Text, scope language.Scope) conditionPart {
	tree, err := parser.Parse(when.Value)
	if err != nil {
		return conditionPart{}
	}
	return divideNode(tree.Node, when.Pos, scope)
}

func divideNode(node ast.Node, at schema.Pos, scope language.Scope) conditionPart {
	var part conditionPart
	var operands []ast.Node
	switch n := node.(type) {
	case *ast.BinaryNode:
		part.operator, operands = logicalOperators[n.Operator], []ast.Node{n.Left, n.Right}
	case *ast.UnaryNode:
		part.operator, operands = logicalOperators[n.Operator], []ast.Node{n.Node}
	}
	if part.operator == "" {
		return conditionPart{single: compileIfCertain(node, at, scope)}
	}
	for _, operand := range operands {
		part.operands = append(part.operands, divideNode(operand, at, scope))
	}
	return part
}

// compileIfCertain compiles an expression that has the same value in a plan and in its run. It returns nil for one that
// reads a step, or a field such as run.dry.
func compileIfCertain(node ast.Node, at schema.Pos, scope language.Scope) *language.Expression {
	isRun := func(n ast.Node) bool {
		name, isName := n.(*ast.IdentifierNode)
		return isName && name.Value == "run"
	}
	e := language.Compile(node.String(), func(int) schema.Pos { return at }, scope, new(schema.Diagnostics))
	if e == nil || !e.Static() || ast.Find(node, isRun) != nil {
		return nil
	}
	return e
}

// conditionMayHold reports whether the step's condition can be true, as far as that is known before the run.
func (s *stepRun) conditionMayHold() bool {
	bound := s.bound()
	if when := bound.when; when != nil && when.Static() {
		return when.ReadsRun() || s.mayEvaluateTo(true, when)
	}
	return s.mayBe(true, bound.whenInParts)
}

// mayBe reports whether a part of a condition can have a value in the run that a plan is about.
func (s *stepRun) mayBe(value bool, part conditionPart) bool {
	can := func(operand conditionPart) bool { return s.mayBe(value, operand) }
	cannot := func(operand conditionPart) bool { return !can(operand) }
	needsAllOperands := (part.operator == "and") == value
	switch {
	case part.operator == "":
		return s.mayEvaluateTo(value, part.single)
	case part.operator == "not":
		return s.mayBe(!value, part.operands[0])
	case needsAllOperands:
		return !slices.ContainsFunc(part.operands, cannot)
	}
	return slices.ContainsFunc(part.operands, can)
}

func (s *stepRun) mayEvaluateTo(value bool, e *language.Expression) bool {
	if e == nil {
		return true
	}
	result, err := e.EvalBool(s.values(e))
	return err != nil || result == value
}
