package standalone

import (
	"fmt"
	"slices"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/work"
	"certbook/engine"
	"certbook/schema/display"
)

// LeftOutCanary is a cluster that a playbook has made unhealthy, and that the selected clusters come after. A rollout
// of that playbook without it would make one of those the canary.
type LeftOutCanary struct {
	Name    string
	Listed  bool   // the fleet's file lists it, so only --limit leaves it out
	File    string // otherwise: the file of the other fleet that has changed it, if that still exists
	InPlace bool   // it still has the change, so it halts every rollout

	cluster work.Cluster
}

// LeftOutCanaries returns those of a playbook. It connects to no host.
func (c *Controller) LeftOutCanaries(playbook string) (list []LeftOutCanary, err error) {
	selected := map[string]bool{}
	firstWave := len(c.Fleet.Waves)
	for _, cluster := range c.Fleet.Clusters {
		selected[cluster.Name] = true
		firstWave = min(firstWave, cluster.Wave)
	}
	var leftOut []LeftOutCanary
	for _, cluster := range c.listed {
		if !selected[cluster.Name] {
			leftOut = append(leftOut, LeftOutCanary{Name: cluster.Name, Listed: true, cluster: c.cluster(cluster)})
		}
	}
	for _, other := range c.others {
		leftOut = append(leftOut, LeftOutCanary{Name: other.Name, cluster: c.clusterIn(other.Cluster, other.storage)})
	}

	related := c.relatedFleets()
	for _, canary := range leftOut {
		failure, err := canary.cluster.FailureOf(StoredName(playbook))
		if err != nil && canary.Listed { // The unreadable record of another cluster may have nothing to do with this fleet.
			return nil, fmt.Errorf("cluster %s: %w", canary.Name, err)
		}
		if failure == nil || !canary.Listed && !slices.Contains(related, failure.FleetID) {
			continue
		}
		wave := slices.IndexFunc(c.Fleet.Waves, func(w fleet.Wave) bool { return w.Name == failure.Wave }) // -1 comes before all.
		if wave < firstWave {
			canary.InPlace = failure.InPlace
			canary.File = c.fileOfOtherFleet(failure.FleetID)
			list = append(list, canary)
		}
	}
	return list, nil
}

// fileOfOtherFleet returns the file of a fleet, or "" if that is gone, or is the file of this one.
func (c *Controller) fileOfOtherFleet(id string) string {
	e := c.fleetByID(id)
	if e == nil || e.File == c.Fleet.File || isGone(e.File) {
		return ""
	}
	return e.File
}

// dismissLeftOutCanaries applies --dismiss to the canaries that were rolled back, which are not among the concerned
// clusters unless the file lists them.
func (d *driver) dismissLeftOutCanaries() error {
	if len(d.Order.Dismiss) == 0 {
		return nil
	}
	canaries, err := d.LeftOutCanaries(d.Rollout.Playbook)
	for _, canary := range canaries {
		if err == nil && slices.Contains(d.Order.Dismiss, canary.Name) {
			err = canary.cluster.Dismiss()
		}
	}
	return err
}

// continueCommand returns the command that continues a rollout. If --limit leaves out the canary that has halted
// it, the command selects that too: after a rollback, it would otherwise try the playbook on a later wave first.
func (c *Controller) continueCommand(s *stored) string {
	waitsForOutsider := slices.ContainsFunc(s.Rollout.Members, func(m fleet.Member) bool { return m.Outside && m.Failed })
	if !waitsForOutsider {
		return s.Command
	}
	command := s.Command
	for _, cluster := range c.listed {
		if !slices.ContainsFunc(s.Rollout.Members, func(m fleet.Member) bool { return m.Outside && m.Name == cluster.Name }) {
			continue
		}
		if failure, _ := c.cluster(cluster).FailureOf(s.Rollout.Playbook); failure != nil { // Its row reports an error.
			command += " " + engine.Command{Argv: []string{"--limit", cluster.Name}}.Line()
		}
	}
	return command
}

// noticeRollbacks finds the verified clusters that somebody has rolled back while others were soaking. It waits
// until the last of those is verified, which is when the next wave would begin.
func (d *driver) noticeRollbacks() error {
	if slices.ContainsFunc(d.Rollout.Members, func(m fleet.Member) bool { return m.Step == fleet.Verify }) {
		return nil
	}
	for _, m := range d.Rollout.Members {
		isEvidence := m.Wave < d.Rollout.Open || m.StandIn
		if !isEvidence || m.Outcome != fleet.Healthy {
			continue
		}
		standing, err := d.cluster(d.clusters[m.Name]).Standing(d.Rollout.ID, "")
		if err != nil {
			return fmt.Errorf("cluster %s: %w", m.Name, err)
		}
		if !standing.Changed {
			d.Rollout.NoteRollback(m.Name)
			seen := sighting{Inventory: d.clusters[m.Name].Inventory, At: time.Now().UTC()}
			seen.Outcome = fleet.Undone
			seen.Reason = display.Message("its change is no longer in place, so its health proves nothing about the playbook")
			d.Clusters[m.Name] = seen
			d.Progress.Line(m.Name + ": " + seen.Reason)
		}
	}
	return nil
}
