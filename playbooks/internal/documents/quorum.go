package documents

import (
	"maps"
	"slices"

	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// recoveries are the shipped playbooks that restart all etcd members at once, for a cluster that has no quorum to lose.
var recoveries = []string{"recover", "restore-ca", "extend-ca", "systemd-etcd"}

// quorumWarnings names the steps that can restart so many etcd members at once that the others have no quorum.
func (l *Loaded) quorumWarnings(plan *engine.Plan) (warnings []string) {
	for step, batch := range plan.RestartsAtOnce(kube.Etcd) {
		source := step.ID.Pos.Source
		isOfPlaybook := source == l.Playbook.Source || IsShipped(source)
		revivesMembers := l.BasedOn() == "external-etcd" && step.ID.Value == "revive_etcd" // It only runs without a quorum.
		if isOfPlaybook && (slices.Contains(recoveries, l.BasedOn()) || revivesMembers) {
			continue
		}
		members := etcdMembers(plan)
		restarted := slices.DeleteFunc(batch, func(host string) bool { return !slices.Contains(members, host) })
		keepsQuorum := len(members)-len(restarted) > len(members)/2
		if len(restarted) > 1 && !keepsQuorum {
			warnings = append(warnings, display.Message("%s: the step %s can restart %d of %d etcd members at once, "+
				"and etcd then loses its quorum; give its play serial: 1", step.ID.Pos, step.ID, len(restarted), len(members)))
		}
	}
	return slices.Compact(warnings)
}

// etcdMembers returns the hosts of the group etcd, or else the masters, or else all hosts.
func etcdMembers(plan *engine.Plan) (members []string) {
	for _, group := range []string{"etcd", "masters"} {
		for name, host := range plan.Hosts {
			if slices.Contains(host.Groups, group) {
				members = append(members, name)
			}
		}
		if members != nil {
			return members
		}
	}
	return slices.Collect(maps.Keys(plan.Hosts))
}
