package language

import (
	"fmt"
	"maps"
	"slices"

	"github.com/expr-lang/expr/ast"
)

// An output may be unknown, for example because its command did not run. An expression that could read such an
// output is first evaluated in a trial, which fails if it does.

// Unknown says why expressions cannot read an output of a step.
type Unknown struct {
	Reason      string
	IsTruncated bool // The output exists, so not even a default may stand in for it.

	// IsOmitted says that a plug-in has not printed the output, which is then empty. A condition cannot read it, and
	// neither can a command or a change if it is a text.
	// The name may also be the path of a part of an output, such as windows.0.open.
	IsOmitted bool
	IsOfItem  bool // Only an item of a step with each has omitted it, so the list of all items remains.
}

// UnknownOutputs is the key under which the result of a step has a map[string]Unknown, by the names of the outputs.
const UnknownOutputs = "unknown outputs"

// tryUnknownOutputs returns an error if the expression reads an unknown output.
func (e *Expression) tryUnknownOutputs(env map[string]any) (problem error) {
	withDefault := e.optionalReads()
	check := func(r read) (any, error) {
		unknown, isUnknown := unknownOutputsOf(r.from)[r.name()]
		if isUnknown && !unknown.IsOmitted && (unknown.IsTruncated || !withDefault[r.offset]) {
			problem = fmt.Errorf("%s: %q cannot read %s: %s", e.Pos, e.Text, r.name(), unknown.Reason)
		}
		return r.from, problem
	}
	_, err := try(e.code, e.options, env, check)
	// Like Eval, the trial is repeated with empty outputs for the skipped steps. It may get further then.
	if other, ok := env[Fallback].(func(map[string]any) map[string]any); ok && err != nil && problem == nil {
		_, _ = try(e.code, e.options, other(env), check) // The real evaluation reports any other error.
	}
	return problem
}

// mayReadUnknownOutput reports whether the expression names a step that has an unknown output on some host.
func (e *Expression) mayReadUnknownOutput(env map[string]any) bool {
	return slices.ContainsFunc(e.resultsIn(env), func(r result) bool { return len(unknownOutputsOf(r.values)) > 0 })
}

func unknownOutputsOf(result any) map[string]Unknown {
	values, _ := result.(map[string]any)
	unknown, _ := values[UnknownOutputs].(map[string]Unknown)
	return unknown
}

// withoutNotes returns the result of a step without the key [UnknownOutputs]. An expression that lists a whole result
// would take that key for an output.
func withoutNotes(values map[string]any) map[string]any {
	if values[UnknownOutputs] != nil {
		values = maps.Clone(values)
		delete(values, UnknownOutputs)
	}
	return values
}

// optionalReads returns the offsets of the names that the expression can do without, such as X in X ?? Y.
func (e *Expression) optionalReads() map[int]bool {
	tree := e.rewrittenTree()
	var nodes optional
	ast.Walk(&tree, &nodes)
	offsets := map[int]bool{}
	for node := range nodes {
		offsets[offsetOf(node)] = true
	}
	return offsets
}
