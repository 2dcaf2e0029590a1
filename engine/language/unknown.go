package language

import (
	"fmt"
	"maps"
	"slices"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

// An output may be unknown, for example because its command did not run. To leave it out is not enough,
// because expr accepts nil in many places: nil contains "NotReady" is just false. So an expression that could read
// such an output is first evaluated with a check in front of each name that it selects. A branch that is not taken
// reads nothing, as in: steps.make.changed && steps.make.stdout contains "new".

// Unknown says why expressions cannot read an output of a step.
type Unknown struct {
	Reason      string
	IsTruncated bool // The output exists, so not even a default may stand in for it.
	IsOmitted   bool // A plug-in has not printed it. Expressions read it as empty.
}

// UnknownOutputs is the key under which the result of a step has a map[string]Unknown, by the names of the outputs.
const UnknownOutputs = "unknown outputs"

// checkFunction is the name of a function that no document can call.
const checkFunction = "check output"

// OmittedOutputs returns the names of the omitted outputs that the expression reads in env. It leaves out those for
// which the expression has an empty default, because their author has expected that.
func (e *Expression) OmittedOutputs(env map[string]any) []string {
	if !e.mayReadUnknownOutput(env) {
		return nil
	}
	omitted, _ := e.tryUnknownOutputs(env) // Eval reports the error.
	return omitted
}

// tryUnknownOutputs evaluates the expression with a check in front of each name.
func (e *Expression) tryUnknownOutputs(env map[string]any) (omitted []string, problem error) {
	withDefault, withEmptyDefault := e.optionalReads()
	check := func(arguments ...any) (any, error) {
		result, name, offset := arguments[0], arguments[1].(string), arguments[2].(int)
		switch unknown, isUnknown := unknownOutputsOf(result)[name]; {
		case !isUnknown, unknown.IsOmitted && withEmptyDefault[offset]:
		case unknown.IsOmitted:
			omitted = append(omitted, name)
		case unknown.IsTruncated || !withDefault[offset]:
			problem = fmt.Errorf("%s: %q cannot read %s: %s", e.Pos, e.Text, name, unknown.Reason)
		}
		return result, problem
	}
	program, err := CompileProgram(e.code, slices.Concat(e.options, []expr.Option{
		expr.Function(checkFunction, check), expr.Patch(outputChecker{}), expr.MaxNodes(0), expr.AsAny(),
	})...)
	if err != nil {
		return nil, fmt.Errorf("%s: %q: %s", e.Pos, e.Text, Reason(err))
	}
	_, err = expr.Run(program, env)
	// Like Eval, the trial is repeated with empty outputs for the skipped steps. It may get further then.
	if other, ok := env[Fallback].(func(map[string]any) map[string]any); ok && err != nil && problem == nil {
		_, _ = expr.Run(program, other(env)) // The real evaluation reports any other error.
	}
	return omitted, problem
}

// mayReadUnknownOutput reports whether the expression names a step that has an unknown output on some host.
func (e *Expression) mayReadUnknownOutput(env map[string]any) bool {
	isOnHost := func(host map[string]any, ids []string, readsAnyStep bool) bool {
		steps, _ := host["steps"].(map[string]any)
		if readsAnyStep {
			ids = slices.Collect(maps.Keys(steps))
		}
		return slices.ContainsFunc(ids, func(id string) bool { return len(unknownOutputsOf(steps[id])) > 0 })
	}
	hosts, _ := env["hosts"].(map[string]any)
	for _, host := range hosts {
		if values, _ := host.(map[string]any); isOnHost(values, e.RemoteSteps, e.AnyRemoteStep) {
			return true
		}
	}
	return isOnHost(env, e.Steps, e.AnyStep)
}

func unknownOutputsOf(result any) map[string]Unknown {
	values, _ := result.(map[string]any)
	unknown, _ := values[UnknownOutputs].(map[string]Unknown)
	return unknown
}

// withoutNotes returns an environment, or one of its hosts, without the key [UnknownOutputs] in the results of its steps.
// An expression that lists a whole result would take that key for an output.
func withoutNotes(env map[string]any) map[string]any {
	plain := maps.Clone(env)
	if steps, ok := env["steps"].(map[string]any); ok {
		steps = maps.Clone(steps)
		for id, result := range steps {
			if values, _ := result.(map[string]any); values[UnknownOutputs] != nil {
				values = maps.Clone(values)
				delete(values, UnknownOutputs)
				steps[id] = values
			}
		}
		plain["steps"] = steps
	}
	if hosts, _ := env["hosts"].(map[string]any); len(hosts) > 0 {
		byName, list := map[string]any{}, []any{}
		for _, name := range slices.Sorted(maps.Keys(hosts)) {
			host, _ := hosts[name].(map[string]any)
			byName[name] = withoutNotes(host)
			list = append(list, byName[name])
		}
		plain["hosts"], plain[HostList] = byName, list
	}
	return plain
}

// optionalReads returns the offsets of the names that the expression can do without, such as X in X ?? Y. expr
// parses the text itself for the trial, so only their offsets identify the nodes there.
func (e *Expression) optionalReads() (withDefault map[int]bool, withEmptyDefault emptyDefaults) {
	tree, _ := parser.Parse(e.code) // Compile has parsed it before.
	for _, visitor := range e.rewrites {
		ast.Walk(&tree.Node, visitor)
	}
	var nodes optional
	ast.Walk(&tree.Node, &nodes)
	withDefault, withEmptyDefault = map[int]bool{}, emptyDefaults{}
	for node := range nodes {
		withDefault[node.Location().From] = true
	}
	ast.Walk(&tree.Node, withEmptyDefault)
	return withDefault, withEmptyDefault
}

// emptyDefaults has the offset of each name with an empty default, as in X.name ?? false.
type emptyDefaults map[int]bool

// Visit implements ast.Visitor.
func (offsets emptyDefaults) Visit(node *ast.Node) {
	binary, ok := (*node).(*ast.BinaryNode)
	if !ok || binary.Operator != "??" || !slices.Contains([]string{"false", "0", `""`, "[]", "{}"}, binary.Right.String()) {
		return
	}
	left := binary.Left
	if chain, ok := left.(*ast.ChainNode); ok {
		left = chain.Node
	}
	if member, ok := left.(*ast.MemberNode); ok {
		offsets[member.Property.Location().From] = true
	}
}

// outputChecker replaces each X.name by check(X, "name", offset).name.
type outputChecker struct{}

// Visit implements ast.Visitor.
func (outputChecker) Visit(node *ast.Node) {
	member, ok := (*node).(*ast.MemberNode)
	if !ok || member.Method {
		return
	}
	if name, ok := member.Property.(*ast.StringNode); ok {
		member.Node = &ast.CallNode{
			Callee:    &ast.IdentifierNode{Value: checkFunction},
			Arguments: []ast.Node{member.Node, &ast.StringNode{Value: name.Value}, &ast.IntegerNode{Value: name.Location().From}},
		}
	}
}
