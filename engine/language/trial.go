package language

import (
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/vm/runtime"
)

// expr makes nil of a missing field, and accepts nil in many places: nil contains "NotReady" is just false. To see what
// an expression really reads, it is evaluated in a trial, which calls a function for each field. A branch that is not
// taken reads nothing, as in: steps.make.changed && steps.make.stdout contains "new".

// read is one selection of a field or an index in a trial.
type read struct {
	from   any
	key    any
	offset int // It identifies the node in the text, because expr parses the text itself for the trial.
}

// name returns the key if it is a text, and otherwise "".
func (r read) name() string {
	name, _ := r.key.(string)
	return name
}

// value returns what the read selects, or nil if there is no such thing.
func (r read) value() any {
	if mapping, ok := r.from.(map[string]any); ok {
		return mapping[r.name()]
	}
	value, _ := builtin.Builtins[builtin.Index["get"]].Func(r.from, r.key)
	return value
}

// field identifies a key of one mapping, or an index of one list.
type field struct {
	of  unsafe.Pointer
	key string
}

// field returns the field that the read selects.
func (r read) field() field {
	index, isIndex := r.key.(int)
	if !isIndex {
		return field{identityOf(r.from), r.name()}
	}
	if list, _ := r.from.([]any); index < 0 {
		index += len(list)
	}
	return field{identityOf(r.from), strconv.Itoa(index)}
}

// fieldAt returns the field of a value at a path, such as windows.0.open.
func fieldAt(value any, path string) field {
	key, rest, goesOn := strings.Cut(path, ".")
	if !goesOn {
		return field{identityOf(value), key}
	}
	part := read{from: value, key: key}
	if _, isList := value.([]any); isList {
		part.key, _ = strconv.Atoi(key)
	}
	return fieldAt(part.value(), rest)
}

// readFunction is the name of a function that no document can call.
const readFunction = "read field"

// try evaluates a text in a trial. before is called for each read, and returns the value from which to select.
func try(text string, options []expr.Option, env map[string]any, before func(read) (from any, err error)) (any, error) {
	selectField := func(arguments ...any) (any, error) {
		r := read{from: arguments[0], key: arguments[1], offset: arguments[2].(int)}
		mayLack := arguments[3].(bool)
		from, err := before(r)
		if err != nil || from == nil {
			return nil, err
		}
		if r.from = from; mayLack {
			return []any{r.value()}, nil
		}
		return []any{runtime.Fetch(r.from, r.key)}, nil
	}
	program, err := CompileProgram(text, slices.Concat(options, []expr.Option{
		expr.Function(readFunction, selectField), expr.Patch(readReporter{}), expr.MaxNodes(0), expr.AsAny(),
	})...)
	if err != nil {
		return nil, err
	}
	return expr.Run(program, env)
}

// readReporter replaces each X[KEY] by read(X, KEY)[0], and does the same with X.KEY and get(X, KEY). The index
// remains, so that ?. still ends its chain.
type readReporter struct{}

// Visit implements ast.Visitor.
func (readReporter) Visit(node *ast.Node) {
	call := func(from, key ast.Node, mayLack bool) ast.Node {
		arguments := []ast.Node{from, key, &ast.IntegerNode{Value: offsetOf(*node)}, &ast.BoolNode{Value: mayLack}}
		return &ast.CallNode{Callee: &ast.IdentifierNode{Value: readFunction}, Arguments: arguments}
	}
	switch n := (*node).(type) {
	case *ast.MemberNode:
		if !n.Method {
			n.Node, n.Property = call(n.Node, n.Property, false), &ast.IntegerNode{}
		}
	case *ast.BuiltinNode:
		if n.Name == "get" && len(n.Arguments) == 2 {
			n.Arguments = []ast.Node{call(n.Arguments[0], n.Arguments[1], true), &ast.IntegerNode{}}
		}
	}
}

func offsetOf(node ast.Node) int { return node.Location().From }

// identityOf returns what tells a mapping or a list from an equal one. It is nil for an empty list, and for any other value.
func identityOf(value any) unsafe.Pointer {
	v := reflect.ValueOf(value)
	if v.Kind() == reflect.Map || v.Kind() == reflect.Slice && v.Len() > 0 {
		return v.UnsafePointer()
	}
	return nil
}

// writtenTree returns the syntax tree of the expression as the user has written it.
func (e *Expression) writtenTree() ast.Node {
	tree, _ := parser.Parse(e.code) // Compile has parsed it before.
	return tree.Node
}

// rewrittenTree returns the syntax tree of the expression in the form that is run.
func (e *Expression) rewrittenTree() ast.Node {
	tree := e.writtenTree()
	for _, visitor := range e.rewrites {
		ast.Walk(&tree, visitor)
	}
	return tree
}

// result is the result of a step, as expressions see it.
type result struct {
	host   string // It is "" for the expression's own host.
	step   string
	values map[string]any
}

// resultsIn returns the results in an environment that the expression may read.
func (e *Expression) resultsIn(env map[string]any) (results []result) {
	add := func(name string, host map[string]any, ids []string, readsAnyStep bool) {
		steps, _ := host["steps"].(map[string]any)
		if readsAnyStep {
			ids = slices.Collect(maps.Keys(steps))
		}
		for _, id := range ids {
			if values, ok := steps[id].(map[string]any); ok {
				results = append(results, result{name, id, values})
			}
		}
	}
	add("", env, e.Steps, e.AnyStep)
	hosts, _ := env["hosts"].(map[string]any)
	for name, host := range hosts {
		values, _ := host.(map[string]any)
		add(name, values, e.RemoteSteps, e.AnyRemoteStep)
	}
	return results
}

// withResults returns a copy of an environment, or of one of its hosts, in which a function has replaced each result.
func withResults(env map[string]any, replace func(values map[string]any) map[string]any) map[string]any {
	env = maps.Clone(env)
	if steps, ok := env["steps"].(map[string]any); ok {
		steps = maps.Clone(steps)
		for id, result := range steps {
			if values, ok := result.(map[string]any); ok {
				steps[id] = replace(values)
			}
		}
		env["steps"] = steps
	}
	if hosts, _ := env["hosts"].(map[string]any); len(hosts) > 0 {
		byName, list := map[string]any{}, []any{}
		for _, name := range slices.Sorted(maps.Keys(hosts)) {
			host, _ := hosts[name].(map[string]any)
			byName[name] = withResults(host, replace)
			list = append(list, byName[name])
		}
		env["hosts"], env[HostList] = byName, list
	}
	return env
}
