package language

import (
	"fmt"
	"slices"
	"strings"
	"unsafe"

	"certbook/schema"
	"certbook/schema/display"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
)

// The outputs of a skipped step are empty. An empty text must not become an argument of a command or a change, because
// releases/${steps.ask.stdout} then names all releases. An expression may still test it, or give it a default.
// The same holds for an output that a plug-in has omitted.

// SkippedTextError says that an argument would get the empty text of a skipped step, or one that a plug-in has omitted.
type SkippedTextError struct{ OutputUse }

func (e *SkippedTextError) Error() string {
	if e.IsOmitted {
		return display.Message("%s: %s has no value, because the plug-in has not printed it", e.Pos, e.Text)
	}
	return display.Message("%s: %s has no value, because the step %s was skipped", e.Pos, e.Text, e.Step)
}

// OutputUse is a place where an expression puts an output into its value.
type OutputUse struct {
	StepRef
	Pos    schema.Pos
	Path   []string // It has the name of the output, and those of the fields that are selected from it.
	Text   string   // This is the output as the user has written it, such as steps.ask.stdout.
	Result string   // This is the step as the user has written it, such as steps.ask.
	IsList bool     // The step has each, so the output is a list of texts.

	IsOmitted bool // The step has run, but its plug-in has not printed the output.
}

// WithDefault returns the output with an example of a default.
func (u OutputUse) WithDefault() string {
	if u.IsList {
		return quotedFor(u.Pos, "("+u.Text+" ?? [])")
	}
	return quotedFor(u.Pos, "("+u.Text+` ?? "none")`)
}

// EvalArgument is Eval for an argument that must not get the empty text of a skipped step. It returns a
// *SkippedTextError then. listsTexts tells the outputs of steps with each that have a text for each item.
func (e *Expression) EvalArgument(env map[string]any, listsTexts func(step, output string) bool) (any, error) {
	isSkipped := func(r result) bool { return r.values["skipped"] == true }
	omitted := e.omittedIn(env)
	withEmptyOutputs, ok := env[Fallback].(func(map[string]any) map[string]any)
	if !ok || len(omitted) == 0 && !slices.ContainsFunc(e.resultsIn(env), isSkipped) {
		return e.Eval(env)
	}
	if e.mayReadUnknownOutput(env) {
		if err := e.tryUnknownOutputs(env); err != nil {
			return nil, err
		}
		env = withResults(env, withoutNotes)
	}
	t := skippedTrial{e: e, valueUses: usesIn(e.rewrittenTree()), listsTexts: listsTexts, empty: map[unsafe.Pointer]result{}}
	t.testedTexts, t.omitted = map[int]*SkippedTextError{}, map[field]result{}
	emptyOutputs := map[StepRef]result{}
	for _, r := range e.resultsIn(withEmptyOutputs(env)) {
		emptyOutputs[StepRef{r.host, r.step}] = r
	}
	for _, r := range e.resultsIn(env) {
		if isSkipped(r) {
			t.empty[identityOf(r.values)] = emptyOutputs[StepRef{r.host, r.step}]
		}
		for _, path := range omitted[StepRef{r.host, r.step}] {
			t.omitted[fieldAt(r.values, path)] = r
		}
	}
	options := append(slices.Clip(e.options), expr.Function(nameFunction, t.useName), expr.Patch(&t))
	value, err := try(e.code, options, env, t.beforeRead)
	text, isText := value.(string)
	switch {
	case t.problem != nil:
		return nil, t.problem
	case t.emptyList != nil && isText && strings.TrimSpace(text) == "":
		return nil, t.emptyList
	case err != nil:
		return nil, fmt.Errorf("%s: %q: %s", e.Pos, e.Text, Reason(err))
	}
	return value, nil
}

// omittedIn returns the paths of the outputs that plug-ins have omitted, for the steps that the expression may read.
func (e *Expression) omittedIn(env map[string]any) map[StepRef][]string {
	omitted := map[StepRef][]string{}
	for _, r := range e.resultsIn(env) {
		for path, unknown := range unknownOutputsOf(r.values) {
			isListOfItems := unknown.IsOfItem && !strings.Contains(path, ".")
			if step := (StepRef{r.host, r.step}); unknown.IsOmitted && !isListOfItems {
				omitted[step] = append(omitted[step], path)
			}
		}
	}
	return omitted
}

// skippedTrial evaluates an argument that reads a skipped step or an omitted output. Unlike Eval, it decides for each read
// whether the output is missing or empty. So an output gets its default even if the expression needs another one to be empty.
type skippedTrial struct {
	valueUses
	e          *Expression
	listsTexts func(step, output string) bool
	empty      map[unsafe.Pointer]result // It has the empty outputs for each skipped result, and for each mapping in those.
	omitted    map[field]result          // It has the result to which each omitted output belongs.

	testedTexts map[int]*SkippedTextError // By offset, these are the errors in case a name of let passes on a tested text.

	problem   *SkippedTextError
	emptyList *SkippedTextError // This is the error in case the expression makes an empty text of a list of texts.
}

// nameFunction is the name of a function that no document can call.
const nameFunction = "use name"

// Visit implements ast.Visitor. It passes each use of a tested name of let to useName.
func (t *skippedTrial) Visit(node *ast.Node) {
	if name, isName := (*node).(*ast.IdentifierNode); isName && t.carried[offsetOf(name)] != nil {
		arguments := []ast.Node{name, &ast.IntegerNode{Value: offsetOf(name)}}
		*node = &ast.CallNode{Callee: &ast.IdentifierNode{Value: nameFunction}, Arguments: arguments}
	}
}

// useName returns the value of a name. That counts as a read of the empty texts from which the value was made.
func (t *skippedTrial) useName(arguments ...any) (any, error) {
	value, offset := arguments[0], arguments[1].(int)
	delete(t.testedTexts, offset) // It is from an earlier iteration of a loop.
	for _, part := range t.carried[offset] {
		if problem := t.testedTexts[part]; problem != nil {
			return value, t.useText(offset, problem)
		}
	}
	return value, nil
}

// useText returns the problem with an empty text, unless the node at an offset is only tested.
func (t *skippedTrial) useText(offset int, problem *SkippedTextError) error {
	if t.tested[offset] {
		t.testedTexts[offset] = problem
		return nil
	}
	t.problem = problem
	return problem
}

func (t *skippedTrial) beforeRead(r read) (any, error) {
	delete(t.testedTexts, r.offset) // It is from an earlier iteration of a loop.
	if of, isOmitted := t.omitted[r.field()]; isOmitted {
		return t.beforeOmitted(r, of)
	}
	empty, isSkipped := t.empty[identityOf(r.from)]
	if !isSkipped || statusFields[r.name()] != nil && empty.values["skipped"] == true {
		return r.from, nil
	}
	if t.defaulted[r.offset] {
		return map[string]any{}, nil
	}
	switch output := empty.values[r.name()].(type) {
	case map[string]any:
		t.empty[identityOf(output)] = result{empty.host, empty.step, output}
	case string:
		return empty.values, t.useText(r.offset, t.errorAt(r, empty))
	case []any:
		if !t.tested[r.offset] && t.listsTexts(empty.step, r.name()) {
			t.emptyList = t.errorAt(r, empty)
			t.emptyList.IsList = true
		}
	}
	return empty.values, nil
}

// beforeOmitted is beforeRead for an omitted output. Unlike those of a skipped step, it is already there, and empty.
func (t *skippedTrial) beforeOmitted(r read, of result) (any, error) {
	if t.defaulted[r.offset] {
		return map[any]any{}, nil
	}
	if _, isText := r.value().(string); !isText {
		return r.from, nil
	}
	problem := t.errorAt(r, of)
	problem.IsOmitted = true
	return r.from, t.useText(r.offset, problem)
}

func (t *skippedTrial) errorAt(r read, of result) *SkippedTextError {
	use := OutputUse{StepRef: StepRef{of.host, of.step}, Pos: t.e.Pos}
	use.Text, use.Result = t.e.writtenAt(r.offset)
	return &SkippedTextError{use}
}

// writtenAt returns the output at an offset, and the step that has it, as the user has written them.
func (e *Expression) writtenAt(offset int) (output, step string) {
	node := ast.Find(e.writtenTree(), func(n ast.Node) bool {
		_, isMember := n.(*ast.MemberNode)
		_, isBuiltin := n.(*ast.BuiltinNode)
		return (isMember || isBuiltin) && offsetOf(n) == offset
	})
	if node == nil {
		return e.Text, "steps.ID"
	}
	step = "steps.ID" // This remains if the expression gets the result from a loop, or from a name of its own.
	ast.Find(node, func(n ast.Node) bool {
		if member, ok := n.(*ast.MemberNode); ok && isOf(member.Node, "steps") && !strings.HasPrefix(member.String(), ".") {
			step = member.String()
		}
		return false
	})
	return node.String(), step
}

// SelectsWithoutDefault reports whether the expression may select one of the keys of a mapping from anything, and has
// no default for that.
func (e *Expression) SelectsWithoutDefault(mapping map[string]any) bool {
	tree := e.rewrittenTree()
	defaulted := usesIn(tree).defaulted
	return ast.Find(tree, func(node ast.Node) bool {
		var key ast.Node
		if member, isMember := node.(*ast.MemberNode); isMember {
			key = member.Property
		} else if call, isCall := node.(*ast.BuiltinNode); isCall && call.Name == "get" && len(call.Arguments) == 2 {
			key = call.Arguments[1]
		}
		if key == nil || defaulted[offsetOf(node)] {
			return false
		}
		name, isWritten := key.(*ast.StringNode)
		return !isWritten || mapping[name.Value] != nil
	}) != nil
}

// OutputsWithoutDefault returns the outputs that may become a part of the expression's value, and have no default.
// It leaves out the steps that the expression tests.
func (e *Expression) OutputsWithoutDefault() (list []OutputUse) {
	if e.Static() {
		return nil
	}
	tree := e.rewrittenTree()
	u, names := usesIn(tree), nameChecker{elements: elements{}}
	ast.Walk(&tree, names.elements)
	isTested := map[string]bool{}
	ast.Find(tree, func(node ast.Node) bool {
		member, isMember := node.(*ast.MemberNode)
		if !isMember {
			return false
		}
		use := OutputUse{Pos: e.Pos}
		path, _ := names.chain(member)
		if len(path) > 2 && path[0] == "hosts" {
			use.Host, path = path[1], path[2:]
		}
		if len(path) < 3 || path[0] != "steps" {
			return false
		}
		use.Step, use.Path = path[1], path[2:]
		offset := offsetOf(member)
		if u.tested[offset] || statusFields[path[2]] != nil {
			isTested[use.Step] = true
		} else if !u.defaulted[offset] {
			use.Text, use.Result = e.writtenAt(offset)
			list = append(list, use)
		}
		return false
	})
	return slices.DeleteFunc(list, func(use OutputUse) bool { return isTested[use.Step] })
}
