package status

import (
	"certbook/actions/internal/model/diagnosis"
	"certbook/engine"
	"certbook/schema/advice"
)

// ScopeOf returns what an advised command needs to work on the hosts of a run, as far as its log tells. The
// overlays and variables of the run go only to its own playbook.
func ScopeOf(in *engine.Invocation) advice.Scope {
	scope := advice.Scope{Hosts: in.Flags(in.Inventory)}
	if in.Root != "" {
		scope.Hosts = append(scope.Hosts, "--root", in.Root)
	}
	scope.Settings = func(playbook string) advice.Settings {
		if playbook != in.Playbook {
			return advice.Settings{}
		}
		return advice.Settings{Overlays: in.Overlays, Vars: in.Vars, Set: in.Set}
	}
	return scope
}

// Diagnose leaves only the causes among the findings of all hosts, and gives each the advice that can be followed now.
func (c *Cluster) Diagnose(circumstances diagnosis.Circumstances) {
	found := c.overview().Diagnosed(circumstances)
	c.Hosts, c.route = found.Hosts, found.Route()
}
