package language

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp/syntax"
	"strings"
	"sync/atomic"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/conf"
	"github.com/expr-lang/expr/vm/runtime"
)

// A short expression can ask for more than any machine has: nested loops over a long
// list, or a text that doubles in each iteration. Each iteration therefore costs one
// unit, and more if it returns a long text or list. One evaluation may cost as much as
// expr allows for ranges and lists (conf.DefaultMemoryBudget, a million). All
// evaluations of a Compile, for all hosts, may cost maxCost together.
const maxCost = 4_000_000

// Budget is what evaluating expressions before a run may still cost. The zero value is
// used up.
type Budget struct{ left atomic.Int64 }

// NewBudget returns the budget of one Compile.
func NewBudget() *Budget {
	a := &Budget{}
	a.Reset()
	return a
}

// Reset makes it the budget of another Compile.
func (a *Budget) Reset() { a.left.Store(maxCost) }

// Spend takes n from the budget, and returns an error if it is used up.
func (a *Budget) Spend(n int) error {
	if a != nil && a.left.Add(int64(-n)) < 0 {
		return errBudget
	}
	return nil
}

// Evaluate evaluates an expression before a run. The cost depends on the size of the
// variables that it reads: functions such as split process a whole text, and a regular
// expression processes it once for each of its parts.
func (a *Budget) Evaluate(e *Expression, env map[string]any) (any, error) {
	read, vars := 0, env["vars"].(map[string]any)
	for _, name := range e.Vars {
		read += sizeOf(vars[name], maxSize) / 64
	}
	if err := a.Spend((1 + read) * (1 + e.regexpSize/4)); err != nil {
		return nil, err
	}
	return expr.Run(e.program, env)
}

// regexpSize returns the number of instructions of all regular expressions in an
// expression.
func regexpSize(tree ast.Node) int {
	p := new(regexpCounter)
	ast.Walk(&tree, p)
	return p.size
}

type regexpCounter struct{ size int }

// Visit implements ast.Visitor.
func (p *regexpCounter) Visit(node *ast.Node) {
	match, ok := (*node).(*ast.BinaryNode)
	if !ok || match.Operator != "matches" {
		return
	}
	text, ok := match.Right.(*ast.StringNode)
	if !ok {
		p.size += 1000 // known at run time only
		return
	}
	if parsed, err := syntax.Parse(text.Value, syntax.Perl); err == nil {
		if program, err := syntax.Compile(parsed.Simplify()); err == nil {
			p.size += len(program.Inst)
		}
	}
}

// Lift removes the limit. It is called before a run, which evaluates an expression only
// when its step runs.
func (a *Budget) Lift() { a.left.Store(math.MaxInt64) }

var errBudget = errors.New("evaluating the documents takes too long: all loops, texts and patterns, for all hosts together, are limited to 4 million iterations")

// costFunction is the name of a function that no document can call.
const costFunction = "cost of"

// iterationCost returns the cost of a loop iteration that has returned a value.
func (a *Budget) iterationCost(params ...any) (any, error) {
	n := 1
	if v := reflect.ValueOf(params[0]); v.Kind() == reflect.String {
		n += v.Len() / 64
	} else if v.Kind() == reflect.Slice {
		n += v.Len() / 4
	}
	return n, a.Spend(n)
}

// options returns the options that limit the cost of an expression.
func (a *Budget) options() expr.Option {
	return func(c *conf.Config) {
		expr.Function(costFunction, a.iterationCost, new(func(any) int))(c)
		expr.Patch(&loopMeter{})(c)
		for name, size := range map[string]func(args []any) int{"repeat": repeatSize, "replace": replaceSize, "join": joinSize} {
			original := builtin.Builtins[builtin.Index[name]]
			c.Disabled[name] = true
			c.Functions[name] = &builtin.Function{Name: name, Types: original.Types, Func: func(args ...any) (any, error) {
				if size(args) > maxSize {
					return nil, fmt.Errorf("%s returns more than %d bytes", name, maxSize)
				}
				if original.Func != nil {
					return original.Func(args...)
				}
				v, _, err := original.Safe(args...)
				return v, err
			}}
		}
	}
}

func repeatSize(args []any) int {
	return product(len(args[0].(string)), runtime.ToInt(args[1]))
}

func replaceSize(args []any) int {
	text, old, by := args[0].(string), args[1].(string), args[2].(string)
	return len(text) + product(strings.Count(text, old), len(by))
}

func joinSize(args []any) int {
	list, size := reflect.ValueOf(args[0]), 0
	if len(args) == 2 {
		size = product(list.Len(), len(args[1].(string)))
	}
	for i := 0; i < list.Len() && size <= maxSize; i++ {
		if text, ok := reflect.TypeAssert[string](list.Index(i)); ok {
			size += len(text)
		}
	}
	return size
}

// product returns a*b, or a little more than maxSize if that is larger.
func product(a, b int) int {
	if a > 0 && b > maxSize/a {
		return maxSize + 1
	}
	return a * b
}

// loopMeter charges each loop iteration to the budget of the evaluation. It replaces
// the body X of a loop by
//
//	let x = X; 1..cost(x); x
type loopMeter struct{ n int }

// Visit implements ast.Visitor.
func (t *loopMeter) Visit(node *ast.Node) {
	loop, ok := (*node).(*ast.PredicateNode)
	if !ok {
		return
	}
	t.n++
	name := fmt.Sprintf("iteration %d", t.n)
	value := func() ast.Node { return &ast.IdentifierNode{Value: name} }
	loop.Node = &ast.VariableDeclaratorNode{Name: name, Value: loop.Node, Expr: &ast.SequenceNode{Nodes: []ast.Node{
		&ast.BinaryNode{Operator: "..", Left: &ast.IntegerNode{Value: 1}, Right: &ast.CallNode{Callee: &ast.IdentifierNode{Value: costFunction}, Arguments: []ast.Node{value()}}},
		value(),
	}}}
}
