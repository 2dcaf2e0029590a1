package status

import (
	"slices"

	"certbook/actions/internal/model/diagnosis"
	"certbook/actions/status/internal/threshold"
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
		return advice.Settings{Overlays: slices.Concat(in.SiteOverlays, in.Overlays), Vars: in.Vars, Set: in.Set}
	}
	return scope
}

// scope returns what a command needs to work on the cluster. A renewal gets the overlays and variables of the last one.
func (c Cluster) scope() advice.Scope {
	scope := ScopeOf(&engine.Invocation{HostChoice: c.memory.Choice, Inventory: c.Inventory, Root: c.Root})
	scope.Cluster, scope.Access, scope.RunDir = c.Given, c.memory.Access, c.runDir
	scope.Settings = func(playbook string) advice.Settings {
		if playbook == advice.CheckOnly {
			return advice.Settings{}
		}
		return settingsIn(c.memory.Settings)
	}
	return scope
}

// command returns some advice with the flags for the cluster and its run directory.
func (c Cluster) command(a advice.Advice) advice.Advice { return c.scope().Complete(a) }

// withSiteFiles gives a renewal the overlays and variables of the last one, if a check without them has advised it.
func (c Cluster) withSiteFiles(a advice.Advice) advice.Advice {
	hasFiles := func(s advice.Settings) bool { return len(s.Overlays)+len(s.Vars) > 0 }
	if site := settingsIn(c.memory.Settings); a.Runs(advice.Renew) && a.Flags != "" && !hasFiles(settingsIn(a.Flags)) && hasFiles(site) {
		return a.WithSettings(c.scope().SettingsFor(a))
	}
	return a
}

// readerScope returns the scope that completes the commands in the status of the cluster and in its messages.
func (c Cluster) readerScope() *advice.Scope { return new(c.scope().ForUser()) }

// Diagnose leaves only the causes among the findings of all hosts, and gives each the advice that can be followed now.
func (c *Cluster) Diagnose(circumstances diagnosis.Circumstances) {
	found := c.overview().Diagnosed(circumstances)
	c.Hosts, c.route = found.Hosts, found.Route()
	if scope := circumstances.Scope; !circumstances.ScopeIsPartial {
		renewal := advice.Run(advice.Renew)
		settings := scope.SettingsFor(renewal)
		settings.Set = slices.DeleteFunc(settings.Set, threshold.IsSetBy)
		c.memory.NameFromFlag = scope.Cluster != ""
		c.memory.Access, c.memory.Settings = scope.Access, renewal.WithSettings(settings).Flags
		if c.Run != nil && c.Run.Playbook == rollbackPlaybook { // Its variables were meant for that rollback alone.
			c.memory.Settings = ""
		}
	}
}
