// Package inrun asks the engine about the run to which a probe belongs. Outside a run, each answer is empty.
package inrun

import (
	"context"
	"slices"
	"strings"
	"time"

	"certbook/engine"
)

// Entry returns the name and the groups that the inventory has for a host.
func Entry(p engine.Probe) (name string, groups []string) {
	if run, ok := p.(interface{ InventoryEntry() (string, []string) }); ok {
		return run.InventoryEntry()
	}
	return "", nil
}

// Variable returns the value that a variable has for a host, if the playbook reads it.
func Variable(p engine.Probe, name string) any {
	if run, ok := p.(interface{ Variable(name string) any }); ok {
		return run.Variable(name)
	}
	return nil
}

// Text returns the value that a variable has for a host, if it is a string and the playbook reads it.
func Text(p engine.Probe, variable string) (value string) {
	value, _ = Variable(p, variable).(string)
	return value
}

// IsPlan reports whether the run is a plan, which changes nothing.
func IsPlan(p engine.Probe) bool {
	run, ok := p.(interface{ IsPlan() bool })
	return ok && run.IsPlan()
}

// OtherHosts returns the other hosts of the inventory that are wanted and can be reached, by name.
func OtherHosts(ctx context.Context, p engine.Probe, wanted func(groups []string, active bool) bool) map[string]engine.Probe {
	if run, ok := p.(interface {
		OtherHosts(context.Context, func([]string, bool) bool) map[string]engine.Probe
	}); ok {
		return run.OtherHosts(ctx, wanted)
	}
	return nil
}

// IsRepair tells the Check of an action whether 'certbook repair' has started the run.
func IsRepair(p engine.Probe) bool {
	run, ok := p.(interface{ IsRepair() bool })
	return ok && run.IsRepair()
}

// SoFar tells the Check of an action how long the run has taken, and what its steps have changed on the host. In a
// plan, those are the changes that they would have made.
func SoFar(p engine.Probe) (took time.Duration, changes []engine.Change) {
	if run, ok := p.(interface {
		SoFar() (time.Duration, []engine.Change)
	}); ok {
		return run.SoFar()
	}
	return 0, nil
}

// Restarts reports whether one of the changes that [SoFar] returns is the restart of a service.
func Restarts(p engine.Probe, service string) bool {
	_, changes := SoFar(p)
	return slices.ContainsFunc(changes, func(c engine.Change) bool {
		return c.Restarts == service || strings.TrimSuffix(c.Subject, ".service") == service
	})
}

// ChecksStartOf tells the Check of an action whether a later step makes sure that a process starts again, before it
// restarts that.
func ChecksStartOf(p engine.Probe, process string) bool {
	run, ok := p.(interface{ ChecksStartOf(string) bool })
	return ok && run.ChecksStartOf(process)
}

// Past is what the attempts that a run resumes have done on a host. It names steps as engine.Workspace does.
type Past struct {
	Operation  string   // the ID of the first attempt
	Done       []string // These steps do not run again.
	RolledBack []string
}

// Resumed returns the past of a resumed run. It is zero for a new one.
func Resumed(p engine.Probe) (past Past) {
	if run, ok := p.(interface {
		Resumed() (string, []string, []string)
	}); ok {
		past.Operation, past.Done, past.RolledBack = run.Resumed()
	}
	return past
}

// HasAction reports whether the playbook has a step with an action for this host.
func HasAction(p engine.Probe, name string) bool {
	run, ok := p.(interface{ HasAction(string) bool })
	return ok && run.HasAction(name)
}
