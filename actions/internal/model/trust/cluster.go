package trust

import (
	"cmp"
	"net"
	"slices"
	"time"

	"certbook/actions/internal/model/pki"
)

// Host is what the steps of a run have found on one host.
type Host struct {
	Name string // in the inventory
	Node string // in the cluster
	Held
	View

	Before    time.Duration // what another master serves is due if it expires within this time
	Outdated  bool          // its files have been changed since, so Held only tells to which cluster it belongs
	Explained bool          // if its kubelet is silent, the reason is known: it was just restarted, or its certificate is reported

	Planned []pki.Rotation // what the run or the plan has decided; see PlannedRotations

	Unreachable bool // it is a master of the inventory, but the run could not connect to it
}

// cluster is the masters of one cluster that were looked at.
type cluster []Host

// clusters groups masters, since an inventory for checks may have those of many clusters.
func clusters(hosts []Host) (list []cluster) {
	for _, h := range hosts {
		if len(h.Authorities) == 0 {
			continue
		}
		i := slices.IndexFunc(list, func(c cluster) bool { return slices.ContainsFunc(c, h.belongsWith) })
		if i < 0 {
			i, list = len(list), append(list, nil)
		}
		list[i] = append(list[i], h)
	}
	return list
}

// Several returns the names of the masters of each cluster, or nil if there is only one.
func Several(hosts []Host) (names [][]string) {
	list := clusters(hosts)
	if len(list) < 2 {
		return nil
	}
	for i, c := range list {
		names = append(names, nil)
		for _, h := range c {
			names[i] = append(names[i], h.Name)
		}
	}
	return names
}

// belongsWith reports whether two masters are of one cluster. No single sign is enough: clusters may
// share a company's CA or an etcd, and sites that were built alike have the same names and addresses.
func (h Host) belongsWith(other Host) bool {
	same, all := 0, 0
	count := func(a, b string) {
		if a != "" && b != "" {
			if all++; a == b {
				same++
			}
		}
	}
	count(h.Endpoint, other.Endpoint)
	for _, a := range h.Authorities {
		switch b := other.authority(a.Name); {
		case a.Key != b.Key && (cluster{h, other}).succession(a.Name).Links(a.Key, b.Key):
			count(a.Key, a.Key)
		case a.Key == b.Key || a.Former+b.Former == "":
			count(a.Key, b.Key)
		default:
			count(cmp.Or(a.Former, a.Key), cmp.Or(b.Former, b.Key))
		}
	}
	// A working API server that does not know the other one settles it, too.
	known := slices.ContainsFunc(h.Masters, other.is) || slices.ContainsFunc(other.Masters, h.is)
	if !known && h.Answered() && other.Answered() {
		return same == all
	}
	return 2*same >= all || known && (same > 1 || h.Answered() != other.Answered())
}

// is reports whether h is the master that another one sees.
func (h Host) is(m Master) bool {
	return m.Node == h.Node || HostOf(m.Address) == h.Address && !net.ParseIP(h.Address).IsLoopback()
}

func (h Held) authority(name string) Authority {
	for _, a := range h.Authorities {
		if a.Name == name {
			return a
		}
	}
	return Authority{}
}

// witness returns the master with the best view of the cluster. That is the last one whose API server has
// answered. If none has, it is the last one that has asked and knows the most masters.
func (c cluster) witness() Host {
	best := c[0]
	for _, h := range c[1:] {
		hasAsked := h.Time != ""
		knowsAsMany := hasAsked && len(h.Masters) >= len(best.Masters)
		if h.Answered() || !best.Answered() && knowsAsMany {
			best = h
		}
	}
	return best
}

// unchecked returns the masters that the cluster has beside these.
func (c cluster) unchecked() []Master {
	return slices.DeleteFunc(slices.Clone(c.witness().Masters), func(m Master) bool {
		return slices.ContainsFunc(c, func(h Host) bool { return h.is(m) })
	})
}

// Unchecked returns the names of the masters whose files were not looked at, by the host that has
// seen them.
func Unchecked(hosts []Host) map[string][]string {
	names := map[string][]string{}
	for _, c := range clusters(hosts) {
		witness := c.witness().Name
		for _, m := range c.unchecked() {
			names[witness] = append(names[witness], m.Node)
		}
	}
	return names
}
