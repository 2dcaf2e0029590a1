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
	IsOmitted   bool // A plug-in has not printed it. It counts as empty, unless the expression has a default.
}

// UnknownOutputs is the key under which the result of a step has a map[string]Unknown, by the names of the outputs.
const UnknownOutputs = "unknown outputs"

// checkFunction is the name of a function that no document can call.
const checkFunction = "check output"

// unknownReads is what an expression has read of the outputs that are unknown.
type unknownReads struct {
	takenForEmpty []string // It has read these omitted outputs without a default.
	withDefault   []string // It has a default for these omitted outputs.
	problem       error    // It has read an output that it must not read.
}

// OmittedOutputs returns the names of the omitted outputs that the expression takes for empty in env.
func (e *Expression) OmittedOutputs(env map[string]any) []string {
	return e.checkUnknownOutputs(env).takenForEmpty
}

// checkUnknownOutputs finds out which unknown outputs are read by evaluating the expression.
func (e *Expression) checkUnknownOutputs(env map[string]any) (reads unknownReads) {
	if !e.mayReadUnknownOutput(env) {
		return reads
	}
	check := func(arguments ...any) (any, error) {
		result, name, hasDefault := arguments[0], arguments[1].(string), arguments[2].(bool)
		switch unknown, isUnknown := unknownOutputsOf(result)[name]; {
		case !isUnknown:
		case unknown.IsOmitted && hasDefault:
			reads.withDefault = append(reads.withDefault, name)
			result = resultWithout(result, []string{name})
		case unknown.IsOmitted:
			reads.takenForEmpty = append(reads.takenForEmpty, name)
		case unknown.IsTruncated || !hasDefault:
			reads.problem = fmt.Errorf("%s: %q cannot read %s: %s", e.Pos, e.Text, name, unknown.Reason)
		}
		return result, reads.problem
	}
	program, err := CompileProgram(e.code, slices.Concat(e.options, []expr.Option{
		expr.Function(checkFunction, check), expr.Patch(outputChecker{e.optionalReads()}), expr.MaxNodes(0), expr.AsAny(),
	})...)
	if err != nil {
		return unknownReads{problem: fmt.Errorf("%s: %q: %s", e.Pos, e.Text, Reason(err))}
	}
	_, err = expr.Run(program, env)
	// Like Eval, the trial is repeated with empty outputs for the skipped steps. It may get further then.
	if other, ok := env[Fallback].(func(map[string]any) map[string]any); ok && err != nil && reads.problem == nil {
		_, _ = expr.Run(program, other(env)) // The real evaluation reports any other error.
	}
	return reads
}

// withoutOmitted returns a copy of an environment that lacks some outputs where they were omitted, so that defaults apply.
func withoutOmitted(env map[string]any, names []string) map[string]any {
	onHost := func(host map[string]any) map[string]any {
		results, _ := host["steps"].(map[string]any)
		steps := map[string]any{}
		for id, result := range results {
			steps[id] = resultWithout(result, names)
		}
		host = maps.Clone(host)
		host["steps"] = steps
		return host
	}
	env = onHost(env)
	all, _ := env["hosts"].(map[string]any)
	hosts, list := map[string]any{}, []any{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		hosts[name] = onHost(all[name].(map[string]any))
		list = append(list, hosts[name])
	}
	env["hosts"], env[HostList] = hosts, list
	return env
}

// resultWithout returns a copy of the result of a step without those of some outputs that it has omitted. A step with
// each keeps its lists, because they also have the outputs of the other items.
func resultWithout(result any, names []string) map[string]any {
	values, _ := result.(map[string]any)
	values = maps.Clone(values)
	for _, name := range names {
		items, _ := values[name].([]any)
		if unknownOutputsOf(result)[name].IsOmitted && len(items) == 0 {
			delete(values, name)
		}
	}
	return values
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

// optionalReads returns the offsets of the names that the expression can do without, such as X in X ?? Y. expr
// parses the text itself for the trial, so only their offsets identify the nodes there.
func (e *Expression) optionalReads() map[int]bool {
	tree, _ := parser.Parse(e.code) // Compile has parsed it before.
	for _, visitor := range e.rewrites {
		ast.Walk(&tree.Node, visitor)
	}
	var nodes optional
	ast.Walk(&tree.Node, &nodes)
	offsets := map[int]bool{}
	for node := range nodes {
		offsets[node.Location().From] = true
	}
	return offsets
}

// outputChecker replaces each X.name by check(X, "name", hasDefault).name.
type outputChecker struct{ withDefault map[int]bool }

// Visit implements ast.Visitor.
func (c outputChecker) Visit(node *ast.Node) {
	member, ok := (*node).(*ast.MemberNode)
	if !ok || member.Method {
		return
	}
	if name, ok := member.Property.(*ast.StringNode); ok {
		hasDefault := c.withDefault[name.Location().From]
		member.Node = &ast.CallNode{
			Callee:    &ast.IdentifierNode{Value: checkFunction},
			Arguments: []ast.Node{member.Node, &ast.StringNode{Value: name.Value}, &ast.BoolNode{Value: hasDefault}},
		}
	}
}
