package standalone

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/view"
	"certbook/cmd/internal/fleet/work"
	"certbook/schema"
	"certbook/schema/display"
)

// otherCluster has a directory on this controller, but is not in the fleet's document.
type otherCluster struct {
	fleet.Cluster
	storage fleet.ClusterStorage
}

// Concerned returns the clusters that can stop a rollout of a playbook: all that the document lists, also those that
// --limit leaves out. A cluster that it does not list counts if this fleet or a related one has left an unproven
// change there, or has harmed it with this playbook. Concerned adds those to the fleet's storage, so that tasks can
// verify them.
func (c *Controller) Concerned(playbook string) []fleet.Cluster {
	list := slices.Clone(c.listed)
	names := map[string]bool{}
	for _, cluster := range slices.Concat(c.listed, c.Fleet.Clusters) {
		names[cluster.Name] = true
	}
	related := c.relatedFleets()
	isOurs := func(failure *work.Failure) bool {
		return c.servesSite(failure.Site) && slices.Contains(related, failure.FleetID)
	}
	for _, other := range c.others {
		stored := c.clusterIn(other.Cluster, other.storage)
		failure, _ := stored.FailureOf(playbook) // An unreadable record may have nothing to do with this fleet.
		hasFailed := failure != nil && isOurs(failure)
		if !hasFailed && !stored.HasUnproven(related, c.Site) {
			continue
		}
		for names[other.Name] { // The name of a listed cluster cannot have a colon.
			other.Name = "former:" + other.Name
		}
		names[other.Name] = true
		other.Wave = len(c.Fleet.Waves) - 1
		c.Fleet.Storage.Clusters[other.Name] = other.storage
		list = append(list, other.Cluster)
	}
	return list
}

// Answer stores what a rollout of a playbook has to tell the concerned clusters, and returns their standings. It
// connects to no host.
func (c *Controller) Answer(q fleet.Question, concerned []fleet.Cluster, rollout, playbook string) ([]fleet.Standing, error) {
	if err := c.Import(q.Unproven); err != nil {
		return nil, err
	}
	for _, cluster := range concerned {
		if slices.Contains(q.Dismiss, cluster.Name) {
			if err := c.cluster(cluster).Dismiss(); err != nil {
				return nil, fmt.Errorf("--dismiss %s: %w", cluster.Name, err)
			}
		}
	}
	return c.standings(concerned, rollout, playbook)
}

// standings returns what the clusters say to a rollout of a playbook, if they have anything to say.
func (c *Controller) standings(clusters []fleet.Cluster, rollout, playbook string) (list []fleet.Standing, err error) {
	selected, sites, lastWave := map[string]bool{}, map[string]bool{}, 0
	for _, cluster := range c.Fleet.Clusters {
		selected[cluster.Name], sites[cluster.Site] = true, true
		lastWave = max(lastWave, cluster.Wave)
	}
	for _, cluster := range clusters {
		var s fleet.Standing
		if selected[cluster.Name] {
			s, err = c.cluster(cluster).Standing(rollout, playbook)
		} else {
			s, err = c.cluster(cluster).StandingOutside(rollout, playbook)
			isInReach := sites[cluster.Site] // This machine may not reach another site.
			s.Unselected = cluster.Wave <= lastWave && isInReach && c.lists(cluster.Name)
		}
		if err != nil {
			return nil, fmt.Errorf("cluster %s: %w", cluster.Name, err)
		}
		if s != (fleet.Standing{Cluster: s.Cluster}) {
			s.Cluster, s.Wave = cluster.Name, cluster.Wave
			list = append(list, s)
		}
	}
	return list, nil
}

// CheckDismissed returns an error if a name of --dismiss is that of no cluster.
func (c *Controller) CheckDismissed(names []string) error {
	var known []string
	for _, cluster := range c.listed {
		known = append(known, cluster.Name)
	}
	for _, other := range c.others { // A command with --dismiss may be repeated.
		known = append(known, other.Name, "former:"+other.Name)
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return display.Errorf("--dismiss %s: the fleet has no such cluster%s", name, schema.Suggest(name, known))
		}
	}
	return nil
}

// Import stores unproven changes with their clusters, if 0.3.0 has made them and has kept that only in
// a rollout: those that are given, and those of all rollouts that it has stored on this controller.
func (c *Controller) Import(unproven []fleet.Standing) error {
	err := c.importOldRollouts()
	for _, s := range unproven {
		if s.Earlier == nil || s.Cluster != filepath.Base(s.Cluster) {
			continue
		}
		err = errors.Join(err, c.importInto(c.Fleet.Storage.ID, s))
	}
	return err
}

// importInto imports a change into the directory that 0.3.0 has used for its cluster.
func (c *Controller) importInto(fleetID string, s fleet.Standing) error {
	dir := filepath.Join(fleet.Dir(c.RunDir, fleetID), "clusters", s.Cluster)
	stored := c.clusterIn(fleet.Cluster{Name: s.Cluster}, fleet.ClusterStorage{Dir: dir})
	stored.FleetID = fleetID
	return stored.Import(*s.Earlier)
}

func (c *Controller) importOldRollouts() (err error) {
	for id, old := range c.oldRollouts() {
		for _, s := range old.Rollout.Unproven() {
			err = errors.Join(err, c.importInto(id, s))
		}
	}
	return err
}

// oldRollouts yields the rollouts that 0.3.0 has stored on this controller, each with the ID of its fleet.
func (c *Controller) oldRollouts() iter.Seq2[string, *stored] {
	return func(yield func(string, *stored) bool) {
		for _, id := range fleet.Names(c.RunDir) {
			dir := filepath.Join(fleet.Dir(c.RunDir, id), "rollouts")
			entries, _ := os.ReadDir(dir) // A fleet that was only checked has none.
			for _, e := range entries {
				old, _ := readRollout(filepath.Join(dir, e.Name())) // A damaged one is reported to whoever continues it.
				if old == nil || old.Rollout.Version > 0 {
					continue
				}
				if !yield(id, old) {
					return
				}
			}
		}
	}
}

func unprovenReason(run string) string {
	return display.Message("run %s has changed it, and it was not proven healthy since; a rollout verifies that first", run)
}

// markUnproven tells the reader of a plan or a status about the unproven changes that it does not show yet.
func (c *Controller) markUnproven(doc *view.FleetDocument, playbook string) {
	for i, cluster := range c.Fleet.Clusters {
		row := &doc.Clusters[i]
		shown := []string{string(fleet.Unhealthy), string(fleet.Manual), string(fleet.Interrupted), view.Soaking, view.Running}
		if slices.Contains(shown, row.State) {
			continue
		}
		s, err := c.cluster(cluster).Standing("", playbook)
		switch {
		case err != nil:
			row.Attention, row.Reason = true, err.Error()
		case s.Earlier != nil:
			row.Run = cmp.Or(s.Earlier.Run, row.Run)
			if row.Attention && row.Reason != "" { // What a check has found wrong still has to be shown.
				row.Reason += "\n" + unprovenReason(row.Run)
			} else {
				row.Reason = unprovenReason(row.Run)
			}
			row.Attention = true
		}
	}
}
