package gate

import "certbook/engine"

// Recoverable reports whether a plan has found a control plane that is down because of its
// certificates, and has reached all its masters: those of the inventory, and as many as etcd has
// members by the files of any of them.
func Recoverable(rep *engine.Report, masters []string) bool {
	down, members := 0, 1
	for _, host := range masters {
		for _, step := range rep.Steps[host] {
			switch out := step.Outputs.(type) {
			case comparison:
				if out.Down && len(out.Expired) > 0 {
					down++
				}
			case Readiness:
				members = max(members, out.EtcdMembers)
			}
		}
	}
	return down >= max(members, len(masters)) && Unlocked(rep) != ""
}
