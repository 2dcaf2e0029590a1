package engine

import (
	"maps"

	"certbook/schema"
)

// This file says which value of a variable wins. The compiler uses it, and so does a caller that needs a
// variable before it can compile, for example to decide which overlays apply.

// defaultsOf returns the default values of a playbook's variables.
func defaultsOf(playbook *schema.Playbook) map[string]schema.Value {
	defaults := map[string]schema.Value{}
	for name, declared := range playbook.Vars {
		if declared.HasDefault() {
			defaults[name] = declared.Default
		}
	}
	return defaults
}

// overridingVariables returns the variables with which a host overrides those of the playbook and its overlays,
// from the lowest precedence to the highest.
func (c Compiler) overridingVariables(host string) []map[string]schema.Value {
	layers := []map[string]schema.Value{c.Inventory.Vars}
	for _, group := range c.Inventory.GroupsOf(host) {
		layers = append(layers, c.Inventory.Groups[group].Vars)
	}
	return append(layers, c.Inventory.Hosts[host].Vars, c.Set)
}

// writtenVariables returns the values that win on a host, before they are evaluated. common has those of the
// playbook, its overlays and the play.
func (c Compiler) writtenVariables(host string, common map[string]schema.Value) map[string]schema.Value {
	written := maps.Clone(common)
	for _, layer := range c.overridingVariables(host) {
		maps.Copy(written, layer)
	}
	return written
}

// Assignments returns all values that the documents give a variable on a host, outside of plays and as they are
// written. The playbook's default comes first, and the last one wins.
func (c Compiler) Assignments(host, name string) []schema.Value {
	var values []schema.Value
	add := func(value schema.Value) {
		if value.Node != nil {
			values = append(values, value)
		}
	}
	add(c.Playbook.Vars[name].Default)
	for _, overlay := range c.Overlays {
		add(overlay.Vars[name])
	}
	for _, layer := range c.overridingVariables(host) {
		add(layer[name])
	}
	return values
}

// Values returns by host the value that a variable has outside of plays, with its expressions evaluated. It
// leaves out the hosts on which the variable is missing or has an error, which [Compiler.Compile] reports.
func (c Compiler) Values(name string) map[string]any {
	playbook := c.Playbook
	for _, overlay := range c.Overlays {
		playbook, _ = playbook.With(&schema.Overlay{Vars: overlay.Vars}) // Only changes of steps and plays can fail.
	}
	b := newBuilder(c, playbook, nil)
	common := defaultsOf(playbook)
	values := map[string]any{}
	for host := range c.Inventory.Hosts {
		written := c.writtenVariables(host, common)
		if written[name].Node == nil {
			continue
		}
		r := b.newVariableResolver(b.newInventoryHost(host).PlannedHost, written)
		r.resolve(name)
		if !r.invalid[name] {
			values[host] = r.values[name]
		}
	}
	return values
}
