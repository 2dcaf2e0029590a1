package standalone

import (
	"cmp"
	"context"
	"slices"
	"time"

	"certbook/actions/status"
	"certbook/cmd/internal/fleet"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/internal/procedure"
	"certbook/playbooks/launch"
	"certbook/schema/advice"
)

// This file builds the commands that a fleet advises from the procedures of its clusters.

// member advises commands for one cluster alone. It only reads the documents when a command is needed.
type member struct {
	*Controller
	of fleet.Cluster
}

// scope returns the flags for the cluster. It is false if its documents cannot be read.
func (m member) scope() (scope advice.Scope, basedOn string, isKnown bool) {
	o := m.cluster(m.of).Options
	o.Lint, o.Notices, o.SignKey = true, nil, ""
	job, err := launch.New(o).Load(context.Background(), cmp.Or(m.playbook, advice.CheckOnly))
	if err != nil {
		return advice.Scope{Hosts: []string{"-i", m.of.Inventory}}, "", false
	}
	scope = job.Scope()
	scope.Cluster, scope.RunDir = "", ""
	if m.RunDir != launch.DefaultRunDir() { // A command finds the procedures of the fleets in its run directory.
		scope.RunDir = m.RunDir
	}
	return scope, job.BasedOn(), true
}

// Check returns the command that checks the cluster. It has the fleet's overlays, and passes them on in its advice.
func (m member) Check() advice.Advice {
	scope, _, _ := m.scope()
	return scope.Complete(advice.Check()).WithSettings(scope.SettingsFor(advice.Run(advice.CheckOnly)))
}

// Renew returns the command that renews the cluster as the rollout would, or the zero value if that is unknown.
func (m member) Renew() advice.Advice {
	scope, basedOn, isKnown := m.scope()
	switch set := m.cluster(m.of).Set; {
	case !isKnown:
		return advice.Advice{}
	case basedOn == advice.Renew, basedOn == "":
		return scope.Again(advice.Run(cmp.Or(basedOn, StoredName(m.playbook)), set...))
	}
	return scope.Complete(advice.Run(advice.Renew))
}

// Procedure returns the settings with which a built-in playbook was rolled out to some clusters, without the overlays
// that the fleet names. It is false if they differ between the clusters, or cannot be repeated. unused is what their
// last renewals had besides.
func (c *Controller) Procedure(playbook string, names []string) (_ advice.Settings, unused []string, isKnown bool) {
	var found []procedure.Settings
	for _, of := range c.Fleet.Clusters {
		if !slices.Contains(names, of.Name) {
			continue
		}
		runs, _ := history.Dir(c.Dir(of.Name)).Runs() // Rollouts report the logs that cannot be read.
		seen := status.Failed(&engine.Invocation{Cluster: of.Name, Inventory: of.Inventory}, "", time.Now())
		record, _ := status.In(c.Dir(of.Name)).Procedures(seen, runs)
		if len(record.Behind(playbook)) == 0 {
			continue
		}
		today := procedure.Today{Disk: procedure.ReadFile, Inventory: of.Inventory, Fleet: of.Overlays, Fit: member{c, of}.fit}
		unused = append(unused, record.Unused(procedure.Settings{}, today)...)
		found = append(found, record.Advise(playbook, procedure.Settings{}, today).Without(of.Overlays...))
	}
	all, isKnown := procedure.Common(found)
	return advice.Settings(all), slices.Compact(slices.Sorted(slices.Values(unused))), isKnown
}

// fit returns what a playbook can use of the procedure of another one. Only the documents tell that.
func (m member) fit(playbook string, other procedure.Procedure) procedure.Settings {
	if other.Without(m.of.Overlays...).IsEmpty() {
		return procedure.Settings{}
	}
	scope, _, _ := m.scope()
	return other.Within(procedure.Settings(scope.SettingsFor(advice.Run(playbook))))
}
