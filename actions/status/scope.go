package status

import (
	"slices"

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

// CompleteAdvice gives the commands in the findings of all hosts the flags of a scope.
func (c *Cluster) CompleteAdvice(scope advice.Scope) {
	for i := range c.Hosts {
		findings := slices.Clone(c.Hosts[i].Findings) // The report of the run shares them.
		for k, f := range findings {
			findings[k] = f.With(scope.Complete(f.Advised()))
		}
		c.Hosts[i].Findings = findings
	}
}
