package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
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
	maxItems = 1000 // of each, on one host
	itemCost = 100  // of checking a step for an item, in iterations; see language.Budget
)

// noItem stands for the item while a step is checked for a host that has none.
type noItem struct{}

// itemsFor returns the steps that a step stands for on a host.
func (s *PlannedStep) itemsFor(host string) []*PlannedStep {
	if s.items != nil {
		return s.items[host]
	}
	return []*PlannedStep{s}
}

// stepsOn returns the steps of lists that a host runs.
func stepsOn(host string, lists ...[]PlannedStep) []*PlannedStep {
	var all []*PlannedStep
	for _, steps := range lists {
		for i := range steps {
			all = append(all, steps[i].itemsFor(host)...)
		}
	}
	return all
}

// bound returns the step for a host.
func (s *PlannedStep) bound(host string) *boundStep {
	if own := s.hosts[host]; own != nil {
		return own
	}
	return s.shared
}

// bounds returns the step for each of its hosts and items, once if it is the same for several.
func (s *PlannedStep) bounds() []*boundStep {
	all := slices.Collect(maps.Values(s.hosts))
	if s.shared != nil {
		all = append(all, s.shared)
	}
	for _, items := range s.items {
		for _, one := range items {
			all = append(all, one.bounds()...)
		}
	}
	return all
}

// unbound returns a copy of the step without hosts.
func (s *PlannedStep) unbound() *PlannedStep {
	out := *s
	out.hosts, out.shared = map[string]*boundStep{}, nil
	if s.items != nil {
		out.items = map[string][]*PlannedStep{}
	}
	return &out
}

// bind checks a step for one host, and adds the result to p. It reports whether the budget
// allows for more.
func (b *builder) bind(p *PlannedStep, s schema.Step, host PlannedHost) bool {
	b.stepID = s.ID.Value
	if s.Each == nil {
		p.hosts[host.Name] = b.bindOnce(p, s, host)
		return b.budget.Spend(0) == nil
	}
	items, ok := b.items(s, host)
	if err := b.budget.Spend(itemCost * len(items)); err != nil {
		b.d.Add(s.ID.Pos, "%v", err)
		return false
	}
	if !ok {
		return true
	}
	signature := host.signature
	bind := func(item any) *PlannedStep {
		host.item, host.signature = item, signature+" and "+language.Signature(item)
		one := *p
		one.items, one.hosts = nil, map[string]*boundStep{host.Name: b.bindOnce(p, s, host)}
		return &one
	}
	var list []*PlannedStep
	for i, item := range items {
		one, name := bind(item), itemName(item, i)
		one.ID, one.workspace = fmt.Sprintf("%s (%s)", p.ID, name), fmt.Sprintf("%s.%d", p.ID, i+1)
		if p.Name != "" {
			one.Name = fmt.Sprintf("%s (%s)", p.Name, name)
		}
		list = append(list, one)
	}
	if len(items) == 0 || p.Off != "" {
		one := bind(noItem{})
		one.Off = cmp.Or(p.Off, "each has no items")
		one.hosts[host.Name].effect = Reads
		list = []*PlannedStep{one}
	}
	p.items[host.Name] = list
	return b.budget.Spend(0) == nil
}

// items returns the items of each for a host. ok is false after an error.
func (b *builder) items(s schema.Step, host PlannedHost) (items []any, ok bool) {
	in, known, before := b.scope(host), true, b.d.Len()
	list := language.Interpolate(s.Each.Value, func(code string, at language.Places) (any, bool) {
		e := b.expression(code, at, in)
		switch {
		case e == nil: // reported
		case e.Secret != "":
			b.d.Add(at(0), "each: %s is secret, but the log names the items", e.Secret)
		case slices.ContainsFunc(e.Vars, func(name string) bool { return host.invalid[name] }): // reported
		case !e.Static():
			b.d.Add(at(0), "each: %q is only known during the run; the items can depend on vars, host and run", code)
		default:
			v, err := b.budget.Evaluate(e, b.values(host))
			if err != nil {
				b.d.Add(at(0), "expression %q: %s", code, language.Reason(err))
			}
			return v, err == nil
		}
		return nil, false
	}, func(v schema.Value) *yaml.Node { known = false; return v.Node }, &b.d)
	if !known {
		return nil, false
	}
	var d schema.Decoder
	items, _ = d.Read(list, "list").([]any)
	b.d.Append(&d.Diagnostics)
	if len(items) > maxItems {
		b.d.Add(list.Pos(), "each has %d items; the limit is %d", len(items), maxItems)
	}
	written := list.Items()
	keys, names := map[string]any{}, map[string]bool{}
	for i, item := range items[:min(len(items), maxItems)] {
		at, name := written[i].Pos(), itemName(item, i)
		if item == nil {
			b.d.Add(at, "each: an item is empty")
		} else if names[name] {
			b.d.Add(at, "each: two items have the name %q", name)
		}
		names[name] = true
		if fields, ok := item.(map[string]any); ok {
			for key := range fields {
				keys[key] = nil
			}
		}
	}
	for _, item := range items { // a key that only some items have can be used with ??
		if fields, ok := item.(map[string]any); ok {
			for key := range keys {
				if _, has := fields[key]; !has {
					fields[key] = nil
				}
			}
		}
	}
	return items, b.d.Len() == before
}

// itemName returns what the log calls item i: the item itself, its name if it is a mapping, or
// its number if that is no short text.
func itemName(item any, i int) string {
	if fields, ok := item.(map[string]any); ok {
		item = fields["name"]
	}
	text, ok := item.(string)
	if number, isNumber := item.(int); isNumber {
		text, ok = fmt.Sprint(number), true
	}
	_, secrets := schema.Scrub("", text)
	if !ok || text == "" || text != display.Line(text) || utf8.RuneCountInString(text) > 60 || secrets > 0 {
		return fmt.Sprintf("item %d", i+1)
	}
	return text
}

// resultTypes returns the types of a step's result.
func resultTypes(s schema.Step, spec Spec) types.Map {
	if s.Each != nil {
		return language.ListTypes(spec.Outputs)
	}
	return language.StepTypes(spec.Outputs)
}

// joined returns the results of all items as that of one step.
func joined(items []*stepResult) *stepResult {
	out := &stepResult{status: StatusNotRun, items: items}
	for _, r := range items {
		if slices.Index(joinOrder, r.status) < slices.Index(joinOrder, out.status) {
			out.status = r.status
		}
		out.reverted = out.reverted || r.reverted
	}
	return out
}

// joinOrder lists the statuses of items from that which decides about the whole step on.
var joinOrder = []Status{StatusFailed, StatusUnreachable, StatusPending, StatusPlanned, StatusChanged, StatusOK, StatusSkipped, StatusNotRun}
