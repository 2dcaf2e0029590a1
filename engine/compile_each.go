package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"certbook/engine/language"
	"certbook/schema"
	"certbook/schema/display"

	"github.com/expr-lang/expr/types"
	"gopkg.in/yaml.v3"
)

// A step with each has a list of items, which may differ between hosts. On each host it stands
// for one step per item, whose ID names the item: "reload (haproxy)". These are planned, run,
// retried, reverted and resumed like any other. Only expressions see them as one step.

const (
	maxItems          = 1000 // in the list of one step on one host
	maxItemNameLength = 60   // in characters
	costOfItem        = 100  // what binding a step for one item takes from the budget
)

// noItem is the item with which a step is checked on a host whose list is empty.
type noItem struct{}

// bindItems binds a step with each to one host, and reports whether there is budget left.
func (b *builder) bindItems(step *PlannedStep, written schema.Step, host PlannedHost) bool {
	items, ok := b.evaluateItems(written, host)
	if !b.spend(costOfItem*len(items), written.ID.Pos) {
		return false
	}
	if !ok {
		return true
	}
	var steps []*PlannedStep
	for i, item := range items {
		name := itemName(item, i)
		if b.hidesItem(step, name) {
			name = itemNumber(i)
		}
		one := b.stepForItem(step, written, host, item)
		one.ID = fmt.Sprintf("%s (%s)", step.ID, name)
		one.workspace = fmt.Sprintf("%s.%d", step.ID, i+1) // The name of an item may not be a valid file name.
		if step.Name != "" {
			one.Name = fmt.Sprintf("%s (%s)", step.Name, name)
		}
		steps = append(steps, one)
	}
	if len(items) == 0 || step.Off != "" { // One skipped step tells the log and the report why nothing has run.
		skipped := b.stepForItem(step, written, host, noItem{})
		skipped.Off = cmp.Or(step.Off, emptyLoop)
		skipped.hosts[host.Name].effect = Reads
		steps = []*PlannedStep{skipped}
	}
	step.items[host.Name] = steps
	return b.hasBudgetLeft()
}

// stepForItem returns a copy of a step with each that is bound to one host and one item.
func (b *builder) stepForItem(step *PlannedStep, written schema.Step, host PlannedHost, item any) *PlannedStep {
	host.item = item
	host.signature += " and " + language.Signature(item) // Items of different types need different scopes.
	one := *step
	one.items = nil
	one.hosts = map[string]*boundStep{host.Name: b.newBoundStep(step, written, host)}
	return &one
}

// evaluateItems returns the items of a step on a host. ok is false after an error.
func (b *builder) evaluateItems(written schema.Step, host PlannedHost) (items []any, ok bool) {
	errsBefore := b.errs.Len()
	isKnown := true
	evaluate := func(code string, at language.Places) (any, bool) {
		const advice = "list every possible item and choose with when, as in item in steps.ID.OUTPUT, or loop in the script of one run-command"
		return b.evaluateBeforeRun("each", advice, code, at, host)
	}
	onUnknown := func(part schema.Value) *yaml.Node {
		isKnown = false
		return part.Node
	}
	list := language.Interpolate(written.Each.Value, evaluate, onUnknown, &b.errs)
	if !isKnown {
		return nil, false
	}
	var decoder schema.Decoder
	items, _ = decoder.Read(list, "list").([]any)
	b.errs.Append(&decoder.Diagnostics)
	b.checkItems(items, list)
	addMissingKeys(items)
	return items, b.errs.Len() == errsBefore
}

// evaluateBeforeRun returns the value of one ${...} at the key "each" or "on". advice is for an expression that needs
// the run. ok is false after an error.
func (b *builder) evaluateBeforeRun(key, advice, code string, at language.Places, host PlannedHost) (value any, ok bool) {
	e := b.compileExpression(code, at, b.scope(host))
	switch {
	case e == nil: // The error in the expression was reported.
	case e.Secret != "":
		b.errs.Add(at(0), "%s: %s is secret, but the log names the items and the machine of a step", key, e.Secret)
	case host.readsInvalidVariable(e): // Any error in the variable was reported.
	case !e.Static():
		b.errs.Add(at(0), "%s: %q is only known during the run; %[1]s can depend on vars, host, groups and run; %[3]s", key, code, advice)
	default:
		value, err := b.budget.Evaluate(e, b.valuesBeforeRun(host))
		if err != nil {
			b.errs.Add(at(0), "expression %q: %s", code, language.Reason(err))
		}
		return value, err == nil
	}
	return nil, false
}

// checkItems reports too many items, empty ones, and those that would get the same step ID. list is what the
// items were decoded from.
func (b *builder) checkItems(items []any, list schema.Value) {
	if len(items) > maxItems {
		b.errs.Add(list.Pos(), "each has %d items; the limit is %d", len(items), maxItems)
		items = items[:maxItems]
	}
	written := list.Items()
	taken := map[string]bool{}
	for i, item := range items {
		name := itemName(item, i)
		if item == nil {
			b.errs.Add(written[i].Pos(), "each: an item is empty")
		} else if taken[name] {
			b.errs.Add(written[i].Pos(), "each: two items have the name %q", name)
		}
		taken[name] = true
	}
}

// addMissingKeys gives all mappings among the items the same keys, with nil for those that were missing. An
// expression can then read a key that only some items have, as in item.port ?? 443.
func addMissingKeys(items []any) {
	allKeys := map[string]bool{}
	for _, item := range items[:min(len(items), maxItems)] {
		mapping, _ := item.(map[string]any)
		for key := range mapping {
			allKeys[key] = true
		}
	}
	for _, item := range items {
		mapping, isMapping := item.(map[string]any)
		if !isMapping {
			continue
		}
		for key := range allKeys {
			if _, has := mapping[key]; !has {
				mapping[key] = nil
			}
		}
	}
}

// itemName returns what the log calls the item with an index. That is the item itself, or the value of its key
// "name". If this is not fit to be shown, it is the item's number.
func itemName(item any, index int) string {
	if mapping, ok := item.(map[string]any); ok {
		item = mapping["name"]
	}
	name, _ := item.(string)
	if number, ok := item.(int); ok {
		name = strconv.Itoa(number)
	}
	isShortLine := name == display.Line(name) && utf8.RuneCountInString(name) <= maxItemNameLength
	if name == "" || !isShortLine || mayHavePassword(name) {
		return itemNumber(index)
	}
	return name
}

// hidesItem reports whether the name of an item has one of [Compiler.Passwords]. If an earlier release has logged a step
// under that name, it stays, so that the step is found.
func (b *builder) hidesItem(step *PlannedStep, name string) bool {
	isInName := func(password string) bool {
		return password == name || len(password) >= schema.MinSecret && strings.Contains(name, password)
	}
	for _, passwords := range b.Passwords {
		if slices.ContainsFunc(passwords, isInName) {
			return b.HasLogged == nil || !b.HasLogged(fmt.Sprintf("%s (%s)", step.ID, name))
		}
	}
	return false
}

func itemNumber(index int) string { return fmt.Sprintf("item %d", index+1) }

// mayHavePassword reports whether an item would have a password as an argument of an unknown program. Stored logs
// name the steps after their items, so the answer must not change if Certbook gets to know a program.
func mayHavePassword(item string) bool {
	shown, _ := schema.Redact("", "program "+item+")") // The log sees the item with the end of its step's ID.
	return strings.Contains(shown, "REDACTED")
}

// resultTypes returns the types of a step's result in expressions.
func (b *builder) resultTypes(step schema.Step, spec Spec) types.Map {
	result, known := b.memo.results[step.ID.Value]
	if known {
		return result
	}
	result = typesOfResult(step, spec)
	maps.Copy(result, b.lostOutputs(step))
	b.memo.results[step.ID.Value] = result
	return result
}

// typesOfResult returns the types of the result that a step has with an action. With each, every output is a list.
func typesOfResult(step schema.Step, spec Spec) types.Map {
	if step.Each != nil {
		return language.ListTypes(spec.Outputs)
	}
	return language.StepTypes(spec.Outputs)
}

// statusPrecedence orders the statuses of items. A step with each has the first one that any of its items has.
var statusPrecedence = []Status{
	StatusFailed, StatusUnreachable, StatusPending, StatusPlanned, StatusChanged, StatusOK, StatusSkipped, StatusNotRun,
}

// resultOfItems returns the result of a step with each, given those of its items.
func resultOfItems(items []*stepResult) *stepResult {
	whole := &stepResult{status: StatusNotRun, items: items}
	for _, item := range items {
		if slices.Index(statusPrecedence, item.status) < slices.Index(statusPrecedence, whole.status) {
			whole.status = item.status
		}
		whole.reverted = whole.reverted || item.reverted
	}
	return whole
}
