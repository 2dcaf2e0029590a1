package launch

import (
	"maps"
	"reflect"
	"slices"

	"certbook/schema"
	"certbook/schema/display"
)

// overriddenVariables warns of each variable of an overlay from -f that has no effect on some hosts, because the
// inventory gives it another value. Most people expect the command line to win. The warnings show no values,
// which may be secret.
func (l *loaded) overriddenVariables() (warnings []string) {
	given := map[string]schema.Value{}
	for _, overlay := range l.overlays {
		maps.Copy(given, overlay.Vars)
		for _, play := range overlay.Plays {
			maps.Copy(given, play.Vars)
		}
	}
	maps.DeleteFunc(given, func(name string, _ schema.Value) bool { return l.set[name].Node != nil })
	if len(given) == 0 {
		return nil
	}
	type override struct {
		name string
		at   schema.Pos // in the inventory
	}
	hosts := map[override][]string{}
	for _, host := range slices.Sorted(maps.Keys(l.inventory.Hosts)) {
		for name, value := range l.inventory.VarsOf(host) {
			if lost, ok := given[name]; ok && !reflect.DeepEqual(lost.Plain(), value.Plain()) {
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
