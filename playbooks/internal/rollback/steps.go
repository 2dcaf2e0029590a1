// Package rollback finds in the logs of an operation what its rollback has to know: which steps the playbook rollback
// undoes, which kind of host each one is, and which keys a rotation has exchanged.
package rollback

import (
	"certbook/actions"
	"certbook/engine"
	"slices"
	"strings"
)

// Covered returns a function that reports whether the steps of the playbook rollback are enough to
// undo a step: they restore files, and restart the programs of Kubernetes.
func Covered(rollback *engine.Plan) func(engine.Applied) bool {
	known := actions.Registry(actions.Context{})
	return func(step engine.Applied) bool {
		spec, ok := known[step.Action]
		if !ok || spec.ChangesObjects {
			return false
		}
		if isFollower(spec) {
			return rollback.Hosts[step.Host].Vars["restart"] == "none" || restartsKubernetes(spec, step)
		}
		return spec.Rollback() != engine.NotReverted
	}
}

// IsForced reports whether a rollback overwrites what others have changed since the run.
func IsForced(rollback *engine.Plan) bool {
	for _, host := range rollback.HostNames() {
		if rollback.Hosts[host].Vars["force"] != true {
			return false
		}
	}
	return true
}

// isFollower reports whether an action restarts or reloads a program, which a rollback has to do again.
func isFollower(spec engine.Spec) bool {
	_, follows := spec.New(engine.Workspace{}).(engine.Follower)
	return follows
}

// restartsKubernetes reports whether a step has restarted Kubernetes itself, as opposed to a site's own program.
func restartsKubernetes(spec engine.Spec, step engine.Applied) bool {
	return spec.RestartsKubernetes != nil && spec.RestartsKubernetes(changesOf(step))
}

// restartsKubelet reports whether a step has worked on the kubelet's unit, whatever its action is.
func restartsKubelet(step engine.Applied) bool {
	return slices.ContainsFunc(changesOf(step), func(c engine.Change) bool { return strings.TrimSuffix(c.Subject, ".service") == "kubelet" })
}

// changesOf returns what all attempts have set out to change with a step.
func changesOf(step engine.Applied) []engine.Change {
	var changes []engine.Change
	for _, attempt := range step.Attempts {
		changes = append(changes, attempt.Changes...)
	}
	return changes
}
