package standalone

import (
	"path/filepath"
	"slices"

	"certbook/cmd/internal/fleet"
)

// A halt protects clusters, not a file. It holds for every cluster that was in the fleet when it halted,
// whichever file lists that cluster now. So the index remembers the members of each fleet.

// fleetByID returns the entry of a fleet, or nil.
func (c *Controller) fleetByID(id string) *fleetEntry {
	if i := slices.IndexFunc(c.fleets, func(e *fleetEntry) bool { return e.ID == id }); i >= 0 {
		return c.fleets[i]
	}
	return nil
}

// memberKey returns the directory of a listed cluster as the index has it.
func (c *Controller) memberKey(cluster fleet.Cluster) string {
	key, _ := filepath.Rel(fleet.Dir(c.RunDir, ""), c.Dir(cluster.Name)) // The one is inside the other.
	return key
}

// noteMembers makes the listed clusters the members of this fleet. Those that the file no longer lists
// stay members as long as a change of the fleet is unproven.
func (c *Controller) noteMembers() {
	own := c.fleetByID(c.Fleet.Storage.ID)
	var members []string
	listed := map[string]bool{}
	for _, cluster := range c.listed {
		key := c.memberKey(cluster)
		members = append(members, key)
		listed[key] = true
	}
	former := slices.DeleteFunc(own.Members, func(key string) bool { return listed[key] })
	if len(former) > 0 && c.hasUnprovenChange() {
		members = append(members, former...)
	}
	own.Members = members
}

// hasUnprovenChange reports whether this fleet has changed any cluster that was not proven healthy since.
func (c *Controller) hasUnprovenChange() bool {
	own := []string{c.Fleet.Storage.ID}
	onListed := func(cluster fleet.Cluster) bool { return c.cluster(cluster).HasUnproven(own, fleet.AllSites) }
	onOther := func(o otherCluster) bool { return c.clusterIn(o.Cluster, o.storage).HasUnproven(own, fleet.AllSites) }
	return slices.ContainsFunc(c.listed, onListed) || slices.ContainsFunc(c.others, onOther)
}

// relatedFleets returns the IDs of the fleets whose halts hold for the selected clusters: this one, and all of
// which one of these clusters is a member.
func (c *Controller) relatedFleets() []string {
	keys, inventories := map[string]bool{}, map[string]bool{}
	for _, cluster := range c.Fleet.Clusters {
		keys[c.memberKey(cluster)] = true
		inventories[cluster.Inventory] = true
	}
	ids := []string{c.Fleet.Storage.ID}
	for _, e := range c.fleets {
		if slices.ContainsFunc(e.Members, func(key string) bool { return keys[key] }) {
			ids = append(ids, e.ID)
		}
	}
	for id, old := range c.oldRollouts() { // 0.3.0 has stored the members of a fleet only in its rollouts.
		hasSelected := slices.ContainsFunc(old.Rollout.Members, func(m fleet.Member) bool { return inventories[old.Clusters[m.Name].Inventory] })
		if hasSelected && old.Rollout.Unproven() != nil {
			ids = append(ids, id)
		}
	}
	return ids
}
