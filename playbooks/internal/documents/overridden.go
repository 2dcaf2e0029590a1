package documents

import (
	"maps"
	"reflect"
	"slices"

	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// OverriddenVariables warns of each variable of an overlay from -f that has no effect on some hosts, because the
// inventory gives it another value. Most people expect the command line to win. The warnings show no values,
// which may be secret.
func (l *Loaded) OverriddenVariables() (warnings []string) {
	given := map[string]schema.Value{}
	for _, overlay := range l.overlays {
		maps.Copy(given, overlay.Vars)
		for _, play := range overlay.Plays {
			maps.Copy(given, play.Vars)
		}
	}
	for name := range lastWins(l.varsFiles...) { // Such a file wins in every playbook that reads the variable.
		delete(given, name)
	}
	if len(given) == 0 {
		return nil
	}
	type override struct {
		name string
		at   schema.Pos // in the inventory
	}
	compiler := l.compiler()
	hosts := map[override][]string{}
	for _, host := range slices.Sorted(maps.Keys(l.Inventory.Hosts)) {
		for name, value := range l.Inventory.VarsOf(host) {
			lost, isGiven := given[name]
			if !isGiven || value.Secret() || reflect.DeepEqual(lost.Plain(), value.Plain()) { // An overlay can only have a placeholder for a secret.
				continue
			}
			assigned := compiler.Assignments(host, name)
			if inventoryWins := len(assigned) > 0 && assigned[len(assigned)-1] == value; inventoryWins {
				key := override{name, value.Pos()}
				hosts[key] = append(hosts[key], host)
			}
		}
	}
	const mostHosts = 5
	for o, names := range hosts {
		warnings = append(warnings, display.Message("%s: variable %q has no effect on %s, because the inventory overrides it at %s; "+
			"remove it there, or use --set, which overrides both", given[o.name].Pos(), o.name, display.Names(names, mostHosts), o.at))
	}
	slices.Sort(warnings)
	return warnings
}

// UnprefixedVariables warns of each variable that a plan reads, and that an Ansible inventory sets without the prefix.
func (l *Loaded) UnprefixedVariables(plan *engine.Plan) (warnings []string) {
	places := l.Inventory.Unprefixed
	for _, name := range slices.Sorted(maps.Keys(places)) {
		hasVariable := func(host string) bool { _, has := plan.Hosts[host].Vars[name]; return has }
		isRead := plan.Reads(name) || slices.Contains(controlVariables(l.Playbook), name)
		if isRead && l.set[name].Node == nil && slices.ContainsFunc(plan.HostNames(), hasVariable) {
			warnings = append(warnings, display.Message("%s: %s is not used; to set that variable of Certbook, write certbook_%s", places[name], name, name))
		}
	}
	return warnings
}
