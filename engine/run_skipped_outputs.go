package engine

import (
	"maps"
	"reflect"
	"slices"

	"certbook/engine/language"
)

// emptySkipped returns a copy of an environment in which the outputs of skipped steps are empty, not
// missing: such a step had nothing to do. What a step that failed or was not reached would have found
// is unknown, so its outputs stay missing.
func (x *execution) emptySkipped(env map[string]any) map[string]any {
	env = x.withEmptyOutputs(env)
	hosts, list := maps.Clone(env["hosts"].(map[string]any)), []any{}
	for _, name := range slices.Sorted(maps.Keys(hosts)) {
		hosts[name] = x.withEmptyOutputs(hosts[name].(map[string]any))
		list = append(list, hosts[name])
	}
	env["hosts"], env[language.HostList] = hosts, list
	return env
}

// withEmptyOutputs does that for the steps of one host.
func (x *execution) withEmptyOutputs(host map[string]any) map[string]any {
	steps := maps.Clone(host["steps"].(map[string]any))
	for id, result := range steps {
		if result.(map[string]any)["skipped"] != true {
			continue
		}
		empty, ok := language.ValueOf(reflect.ValueOf(x.specs[id].Outputs)).(map[string]any)
		if !ok {
			continue
		}
		if x.plan.loops[id] != nil {
			for name := range empty {
				empty[name] = []any{}
			}
		}
		maps.Copy(empty, result.(map[string]any))
		steps[id] = empty
	}
	host = maps.Clone(host)
	host["steps"] = steps
	return host
}
