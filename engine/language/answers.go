package language

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"certbook/schema"
	"certbook/schema/display"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

// An answer is what a program or a server has said: the value of fromJSON or fromPairs, or the outputs of a plug-in.
// An answer with an error lacks the field that would have closed a gate. So a condition fails if it reads a field that
// is missing or null, unless it expects that.

// MissingFieldError says that a condition reads what an answer lacks.
type MissingFieldError struct{ error }

// EvalCondition is Eval for a condition that must not read what an answer lacks. plugins has the IDs of the steps whose outputs
// are answers.
func (e *Expression) EvalCondition(env map[string]any, plugins []string) (any, error) {
	isOfPlugin := func(r result) bool { return slices.Contains(plugins, r.step) }
	readsPlugin := len(plugins) > 0 && slices.ContainsFunc(e.resultsIn(env), isOfPlugin) // There may be results of thousands of hosts.
	if !parsesAnswer(e.code) && !readsPlugin {
		return e.Eval(env)
	}
	check := newAnswerCheck(e.code)
	check.pos = e.Pos
	env = withResults(env, check.withoutOmitted)
	value, usedEnv, err := e.eval(env)
	if usedEnv == nil {
		return nil, err
	}
	for _, r := range e.resultsIn(usedEnv) {
		if isOfPlugin(r) {
			check.addResult(r.values)
		}
	}
	if problem := check.run(e.options, usedEnv); problem != nil {
		return nil, MissingFieldError{fmt.Errorf("%s: %w", e.Pos, problem)}
	}
	return value, err
}

// CheckAnswers returns an error if a condition for [CompileProgram] reads what an answer lacks.
func CheckAnswers(condition string, env map[string]any) error {
	if !parsesAnswer(condition) {
		return nil
	}
	return newAnswerCheck(condition).run(nil, env)
}

// parsers are the functions that make a mapping of an answer.
var parsers = []string{"fromJSON", "fromPairs"}

func parsesAnswer(text string) bool {
	return slices.ContainsFunc(parsers, func(name string) bool { return strings.Contains(text, name) })
}

// answerCheck is the trial of one condition.
type answerCheck struct {
	valueUses
	text string
	pos  schema.Pos
	tree ast.Node // It is as the user has written it, so the defaults in the long form of gather do not count.

	parserCalls map[int]bool    // The calls at these offsets parse an answer.
	gathered    map[int]bool    // gather reads an output at these offsets.
	staysEmpty  map[string]bool // The condition expects to read these names as empty if a plug-in has omitted them.

	answers map[unsafe.Pointer]bool // These mappings and lists are answers, or parts of them.
	problem error
}

func newAnswerCheck(text string) *answerCheck {
	tree, _ := parser.Parse(text) // It has been compiled before.
	c := &answerCheck{
		valueUses: usesIn(tree.Node), text: text, tree: tree.Node,
		parserCalls: map[int]bool{}, gathered: map[int]bool{}, staysEmpty: map[string]bool{}, answers: map[unsafe.Pointer]bool{},
	}
	ast.Find(tree.Node, func(node ast.Node) bool {
		c.note(node)
		return false
	})
	return c
}

// note records what the trial has to know about a node.
func (c *answerCheck) note(node ast.Node) {
	offset := offsetOf(node)
	switch n := node.(type) {
	case *ast.BuiltinNode:
		c.parserCalls[offset] = slices.Contains(parsers, n.Name) && !slices.ContainsFunc(n.Arguments, isFromDocuments)
	case *ast.CallNode:
		if strings.HasPrefix(n.Callee.String(), "gather") && len(n.Arguments) > 0 {
			c.gathered[offsetOf(n.Arguments[0])] = true
		}
	case *ast.MemberNode:
		if name, ok := n.Property.(*ast.StringNode); ok && !c.defaulted[offset] && (c.optional[offset] || c.inDefaulted[offset]) {
			c.staysEmpty[name.Value] = true
		}
	}
}

// isFromDocuments reports whether a node reads variables or the inventory, and no result of a step.
func isFromDocuments(node ast.Node) bool {
	isOfDocuments := func(n ast.Node) bool {
		name, isName := n.(*ast.IdentifierNode)
		return isName && slices.Contains([]string{"vars", Item, "host", "hosts", "groups"}, name.Value)
	}
	mayBeResult := func(n ast.Node) bool {
		_, isIdentifier := n.(*ast.IdentifierNode)
		return isIdentifier && !isOfDocuments(n) || isName(n, "steps")
	}
	return ast.Find(node, isOfDocuments) != nil && ast.Find(node, mayBeResult) == nil
}

// withoutOmitted returns the result of a step without what its plug-in has omitted, so that a default applies.
func (c *answerCheck) withoutOmitted(values map[string]any) map[string]any {
	for name, unknown := range unknownOutputsOf(values) {
		path := strings.Split(name, ".")
		if unknown.IsOmitted && !unknown.IsOfItem && !c.staysEmpty[path[len(path)-1]] {
			values = without(values, path).(map[string]any)
		}
	}
	return values
}

// without returns a copy of a value that lacks the part at a path.
func without(value any, path []string) any {
	if len(path) == 0 {
		return nil
	}
	switch v := value.(type) {
	case map[string]any:
		v = maps.Clone(v)
		if v[path[0]] = without(v[path[0]], path[1:]); v[path[0]] == nil {
			delete(v, path[0])
		}
		return v
	case []any:
		v = slices.Clone(v)
		if i, err := strconv.Atoi(path[0]); err == nil && i >= 0 && i < len(v) {
			v[i] = without(v[i], path[1:])
		}
		return v
	}
	return value
}

// addResult records the result of a plug-in as an answer, unless the plug-in was not asked.
func (c *answerCheck) addResult(values map[string]any) {
	if status := values["status"]; status == "ok" || status == "changed" || status == "failed" {
		c.add(values)
	}
}

// add records an answer with all its parts.
func (c *answerCheck) add(answer any) {
	if id := identityOf(answer); id != nil {
		c.answers[id] = true
	}
	switch v := answer.(type) {
	case map[string]any:
		for _, part := range v {
			c.add(part)
		}
	case []any:
		for _, part := range v {
			c.add(part)
		}
	}
}

// answerFunction is the name of a function that no document can call.
const answerFunction = "note answer"

// run returns an error if the condition reads what an answer lacks. The real evaluation reports any other error.
func (c *answerCheck) run(options []expr.Option, env map[string]any) error {
	options = append(slices.Clip(options), expr.Function(answerFunction, c.afterParsing), expr.Patch(c))
	_, _ = try(c.text, options, env, c.beforeRead)
	return c.problem
}

// Visit implements ast.Visitor. It passes the value of each parser to afterParsing.
func (c *answerCheck) Visit(node *ast.Node) {
	_, isCall := (*node).(*ast.CallNode)
	_, isBuiltin := (*node).(*ast.BuiltinNode)
	if offset := offsetOf(*node); (isCall || isBuiltin) && c.parserCalls[offset] {
		arguments := []ast.Node{*node, &ast.IntegerNode{Value: offset}}
		ast.Patch(node, &ast.CallNode{Callee: &ast.IdentifierNode{Value: answerFunction}, Arguments: arguments})
	}
}

func (c *answerCheck) afterParsing(arguments ...any) (any, error) {
	answer, offset := arguments[0], arguments[1].(int)
	if answer == nil && !c.defaulted[offset] && !c.optional[offset] {
		c.problem = c.noValue(offset, display.Message("the answer is null"))
	}
	c.add(answer)
	return answer, c.problem
}

func (c *answerCheck) beforeRead(r read) (any, error) {
	if !c.answers[identityOf(r.from)] || c.defaulted[r.offset] || c.optional[r.offset] {
		return r.from, nil
	}
	mapping, _ := r.from.(map[string]any)
	_, hasKey := mapping[r.name()]
	isOmitted := unknownOutputsOf(r.from)[r.name()].IsOmitted
	hasFailed := mapping["status"] == "failed" && mapping["failed"] == true
	switch hasValue := r.value() != nil; {
	case hasValue && (!isOmitted || c.inDefaulted[r.offset]):
	case hasKey && !hasValue && c.soughtKeys[r.name()]: // The condition has asked for the key, so null is its value.
	case hasFailed && c.gathered[r.offset]: // gather leaves out such a host.
	case hasFailed:
		c.problem = c.noValue(r.offset, display.Message("its step has failed"))
	case isOmitted:
		c.problem = c.noValue(r.offset, display.Message("the plug-in has not printed it"))
	case hasKey:
		c.problem = c.noValue(r.offset, display.Message("it is null in the answer"))
	default:
		c.problem = c.noValue(r.offset, display.Message("the answer lacks it"))
	}
	return r.from, c.problem
}

// noValue returns the error for the node at an offset. It only quotes the condition, because an answer may be secret.
func (c *answerCheck) noValue(offset int, why string) error {
	node := ast.Find(c.tree, func(n ast.Node) bool {
		_, isMember := n.(*ast.MemberNode)
		_, isBuiltin := n.(*ast.BuiltinNode)
		return offsetOf(n) == offset && (isMember || isBuiltin || c.gathered[offset])
	})
	written := cmp.Or(node, c.tree).String()
	if node == nil || c.gathered[offset] {
		return display.Errorf("%s has no value on some host, because %s; let the plug-in print it, even if it is empty", written, why)
	}
	advice := quotedFor(c.pos, withDefault(c.tree, node))
	if start, isBoolean := strings.CutSuffix(advice, " ?? false)"); isBoolean { // Either one may be what opens a gate.
		advice = display.Message("either %s or %s", start+" ?? true)", advice)
	}
	return display.Errorf("%s has no value, because %s; if that is to be expected, write %s", written, why, advice)
}
