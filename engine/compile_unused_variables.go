package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"certbook/schema"

	"github.com/expr-lang/expr/types"
)

// checkUnused reports variables that are set but never read. A typo would otherwise go
// unnoticed, and the run would use a default. An overlay may set variables that another
// playbook declares. An inventory is also used with other playbooks and overlays, so
// there only names that are close to a declared variable are errors; the others are in
// Plan.Unused. So are those of an overlay with optional changes that were not applied.
func (b *builder) checkUnused() {
	partly := map[*schema.Source]bool{} // overlays with such changes
	for _, change := range b.playbook.NotApplied {
		partly[change.Pos.Source] = true
		b.plan.Unused = append(b.plan.Unused, change.Line())
	}
	secret := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(b.Set)) {
		secret[name] = b.secretSet(name)
	}
	read := map[string]bool{}
	for _, vars := range b.readIn {
		maps.Copy(read, vars)
	}
	if read[types.Extra] || len(b.specs) < len(b.allSteps) {
		return // it is unknown what is read
	}
	declared := slices.Sorted(maps.Keys(b.Playbook.Vars))
	used := func(name string) bool { return slices.Contains(declared, name) || read[name] }
	elsewhere := func(name string) bool { return b.Declared != nil && b.Declared(name) }
	advice := func(name string) string { return cmp.Or(schema.Suggest(name, declared), "; remove it") }
	checked := map[*schema.Source]bool{} // documents other than the inventory's
	for _, name := range slices.Sorted(maps.Keys(b.Set)) {
		checked[b.Set[name].Source] = true
		if !secret[name] && !used(name) && !b.formerVariable(name, b.Set[name]) {
			b.d.Add(b.Set[name].Pos(), "no variable %q in playbook %q%s", name, b.playbook.Name.Value, advice(name))
		}
	}
	for _, o := range b.Overlays {
		checked[o.Source] = !partly[o.Source]
		for _, name := range slices.Sorted(maps.Keys(o.Vars)) {
			if !partly[o.Source] && !used(name) && !elsewhere(name) && !b.formerVariable(name, o.Vars[name]) {
				b.d.Add(o.Vars[name].Pos(), "variable %q is not used%s", name, advice(name))
			}
		}
	}
	for _, play := range b.playbook.Plays {
		for _, name := range slices.Sorted(maps.Keys(play.Vars)) {
			source := play.Vars[name].Source
			checked[source] = !partly[source]
			if partly[source] || b.readIn[play.Name.Value][name] {
				continue
			}
			if other := b.reader(name); other != "" {
				b.d.Add(play.Vars[name].Pos(), "variable %q is not used in play %q, only in play %q", name, play.Name.Value, other)
			} else if !used(name) {
				b.d.Add(play.Vars[name].Pos(), "variable %q is not used%s", name, advice(name))
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(b.assigned)) {
		if used(name) || elsewhere(name) {
			continue
		}
		at := map[schema.Pos]bool{}
		for _, v := range b.assigned[name] {
			if v.Secret() || checked[v.Source] || at[v.Pos()] {
				continue
			}
			at[v.Pos()] = true
			if meant := schema.Misspelt(name, declared); meant != "" {
				b.d.Add(v.Pos(), "variable %q is not used; did you mean %q?", name, meant)
			} else {
				b.plan.Unused = append(b.plan.Unused, fmt.Sprintf("%s: variable %q is not used in playbook %q", v.Pos(), name, b.playbook.Name.Value))
			}
		}
	}
}

// reader returns the first play that reads a variable, or "".
func (b *builder) reader(name string) string {
	for _, play := range b.playbook.Plays {
		if b.readIn[play.Name.Value][name] {
			return play.Name.Value
		}
	}
	return ""
}

// secretSet reports an error if --set sets a secret variable, because other users can
// see the arguments of a command.
func (b *builder) secretSet(name string) bool {
	for host := range b.Inventory.Hosts {
		if v, ok := b.Inventory.VarsOf(host)[name]; ok && v.Secret() {
			b.d.Add(schema.Pos{}, "--set %s: the variable is secret, and other users can see the arguments of a command; set it in %s", name, v.Source.Name)
			return true
		}
	}
	return false
}
