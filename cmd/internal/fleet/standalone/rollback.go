package standalone

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/view"
	"certbook/cmd/internal/fleet/work"
	"certbook/schema/display"
)

// RolloutToUndo returns the rollout with an ID, or for "" the one with which this fleet has last changed a
// cluster. That stays the same after it was undone, so that a repeated rollback does not go on to the one
// before it. InPlace says whether anything of it is left on the selected clusters.
func (c *Controller) RolloutToUndo(id string) (work.Rollout, error) {
	selected := map[string]bool{}
	for _, cluster := range c.Fleet.Clusters {
		selected[cluster.Name] = true
	}
	byID := map[string]work.Rollout{}
	for _, cluster := range c.listed {
		rollouts, err := c.cluster(cluster).Rollouts()
		if err != nil {
			return work.Rollout{}, fmt.Errorf("cluster %s: %w", cluster.Name, err)
		}
		for _, r := range rollouts {
			r.LastRun = max(r.LastRun, byID[r.ID].LastRun)
			r.InPlace = r.InPlace && selected[cluster.Name] || byID[r.ID].InPlace
			byID[r.ID] = r
		}
	}
	newestFirst := slices.SortedFunc(maps.Values(byID), func(a, b work.Rollout) int { return strings.Compare(b.LastRun, a.LastRun) })
	var known []string
	for _, r := range newestFirst {
		ours := cmp.Or(r.FleetID, c.Fleet.Storage.ID) == c.Fleet.Storage.ID
		if r.ID == id || id == "" && ours {
			return r, nil
		}
		known = append(known, r.ID)
	}
	switch {
	case known == nil:
		return work.Rollout{}, display.Errorf("no rollout in %s has changed a cluster of fleet %s; if it was made elsewhere, use --run-dir", c.RunDir, c.Fleet.Name)
	case id == "":
		return work.Rollout{}, display.Errorf("only other fleets have changed these clusters; name one of their rollouts: %s", display.Names(known, 10))
	}
	return work.Rollout{}, display.Errorf("no rollout %q has changed a cluster of this fleet; use one of these: %s", id, display.Names(known, 10))
}

// PlanRollback finds out what the rollback of a rollout would change. It calls done after each cluster.
func (c *Controller) PlanRollback(ctx context.Context, rollout string, done func()) (*view.FleetDocument, error) {
	doc, _, err := c.survey(ctx, view.Plan, done, func(cluster work.Cluster) fleet.Report { return cluster.PlanUndo(ctx, rollout) })
	for i := 0; err == nil && i < len(doc.Clusters); i++ {
		if row := &doc.Clusters[i]; row.State == string(fleet.NotDue) {
			row.State = view.Untouched
		}
	}
	return doc, err
}
