package schema

import "slices"

// This file has what differs for the overlays of an Ansible inventory, in which hosts and groups name them.

// AnsibleOverlaysKey is the variable with which an Ansible inventory names overlays.
const AnsibleOverlaysKey = "certbook_overlays"

// OverlaysKey returns the key with which the inventory names overlays.
func (inv *Inventory) OverlaysKey() string {
	if inv.IsAnsible {
		return AnsibleOverlaysKey
	}
	return "overlays"
}

// OverlaysFor returns the overlays of the cluster to which some hosts belong. That is all of them, unless the inventory
// has the masters of several clusters: an overlay that another master has, and none of these, is that cluster's.
func (inv *Inventory) OverlaysFor(hosts []string) []Text {
	masters, _ := inv.Members("masters")
	var own, others []Text
	hasMaster := false
	for _, name := range slices.Concat(masters, inv.hostsIn(inv.groupsLike(mastersRole.related())...)) {
		if slices.Contains(hosts, name) {
			hasMaster = true
		} else {
			others = append(others, inv.Hosts[name].Overlays...)
		}
	}
	for _, name := range hosts {
		own = append(own, inv.Hosts[name].Overlays...)
	}
	return slices.DeleteFunc(slices.Clone(inv.Overlays), func(file Text) bool {
		return hasMaster && slices.Contains(others, file) && !slices.Contains(own, file)
	})
}
