package engine

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unique"

	"certbook/engine/language"
	"certbook/schema"
)

// hosts evaluates the variables of every host. Those of a play override the playbook's. Hosts to which the inventory
// gives the same variables share the result, unless a variable reads the host.
func (b *builder) hosts(play map[string]schema.Value) map[string]PlannedHost {
	common := map[string]schema.Value{}
	for name, declared := range b.playbook.Vars {
		b.varNames[name] = true
		if declared.HasDefault() {
			common[name] = declared.Default
		}
	}
	maps.Copy(common, play)

	all := make(map[string]PlannedHost, len(b.listed))
	evaluated := map[string]PlannedHost{} // by listedHost.varsKey
	for _, listed := range b.listed {
		h := listed.PlannedHost
		same, shared := evaluated[listed.varsKey]
		var raw map[string]schema.Value
		count := len(same.Vars)
		if !shared {
			raw = maps.Clone(common)
			maps.Copy(raw, b.Inventory.VarsOf(h.Name))
			maps.Copy(raw, b.Set)
			count = len(raw)
		}
		if err := b.budget.Spend(10 + count*count/100); err != nil { // each variable may use all others
			b.d.Add(schema.Pos{}, "host %q with %d variables: %v", h.Name, count, err)
			return all
		}
		if shared {
			h.Vars, h.invalid, h.values = same.Vars, same.invalid, same.values
			h.signature = same.signature
		} else if readsHost := b.evaluateVariables(&h, raw, play); !readsHost {
			evaluated[listed.varsKey] = h
		}
		all[h.Name] = h
	}
	for _, name := range slices.Sorted(maps.Keys(b.secret)) {
		for _, h := range all {
			b.plan.secrets.add(h.Vars[name])
		}
	}
	return all
}

// listedHost is a host as the inventory has it, before its variables are evaluated.
type listedHost struct {
	PlannedHost
	varsKey string // is the same for hosts that get their variables from the same places
}

// listHosts returns the hosts of the inventory, sorted by name.
func (b *builder) listHosts() []listedHost {
	list := make([]listedHost, 0, len(b.Inventory.Hosts))
	for _, name := range slices.Sorted(maps.Keys(b.Inventory.Hosts)) {
		entry := b.Inventory.Hosts[name]
		h := PlannedHost{Name: name, Groups: b.Inventory.GroupsOf(name), address: entry.Address.Value, openEnded: b.Inventory.SecretsUnopened()}
		if h.address == "" {
			h.address = name
		}
		var key strings.Builder
		if len(entry.Vars) > 0 {
			fmt.Fprintf(&key, "host %q", name)
		}
		for _, group := range h.Groups {
			if len(b.Inventory.Groups[group].Vars) > 0 {
				fmt.Fprintf(&key, "group %q", group)
			}
		}
		list = append(list, listedHost{h, key.String()})
	}
	return list
}

// evaluateVariables gives a host the values of its variables, and reports whether any of them reads the host.
func (b *builder) evaluateVariables(h *PlannedHost, raw, play map[string]schema.Value) (readsHost bool) {
	host := h.hostValues()
	delete(host, "vars")
	v := &variables{
		raw: raw, declared: b.playbook.Vars, readVars: b.readVars, host: host, run: b.runValues,
		values: make(map[string]any, len(raw)), invalid: map[string]bool{}, literals: b.literals,
		secret: b.secret, openEnded: h.openEnded, unknown: b.unknown, budget: b.budget, d: &b.d, warn: b.warn,
	}
	for name, declared := range b.playbook.Vars {
		if h.openEnded && declared.Bare() && raw[name].Node == declared.Default.Node {
			v.invalid[name] = true // the secrets may have a value of any type
		}
	}
	v.resolveAll()
	h.Vars = v.values
	h.invalid = v.invalid

	signature := language.Signature(h.Vars)
	if h.openEnded {
		signature += " and secrets"
	}
	h.signature = unique.Make(signature).Value() // Thousands of hosts have the same long text.
	h.values = make(map[string]int, len(h.Vars))
	for name, value := range h.Vars {
		h.values[name] = b.number(name, value)
		if _, local := play[name]; !local {
			b.varNames[name] = true
		}
		if list := b.assigned[name]; len(list) == 0 || list[len(list)-1] != raw[name] {
			b.assigned[name] = append(list, raw[name])
		}
	}
	return v.readsHost
}
