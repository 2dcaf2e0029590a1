package standalone

import (
	"context"
	"slices"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/view"
	"certbook/cmd/internal/fleet/work"
	"certbook/playbooks/launch"
)

// forecast adds to a plan how its rollout would go. found has the result of a look at each selected cluster.
func (c *Controller) forecast(ctx context.Context, doc *view.FleetDocument, playbook string, dismiss []string, found []sighting) error {
	r, _ := c.rehearsal(playbook) // The rows show the records that cannot be read.
	r.Follow(fleet.Succession{Dismiss: dismiss})
	plans := map[string]fleet.Result{}
	for i, cluster := range c.Fleet.Clusters {
		plans[cluster.Name] = found[i].Result
	}

	// The rollout depends on the health of the clusters that it does not change.
	needsCheck := map[string]bool{}
	for _, m := range r.Members {
		outcome := plans[m.Name].Outcome
		needsCheck[m.Name] = m.Unselected || slices.Contains([]fleet.Outcome{fleet.NotDue, fleet.Waiting, fleet.Postponed}, outcome)
	}
	unchanged := slices.DeleteFunc(slices.Clone(c.listed), func(cluster fleet.Cluster) bool { return !needsCheck[cluster.Name] })
	health := make([]fleet.Report, len(unchanged))
	c.each(ctx, unchanged, func(i int, cluster work.Cluster) {
		cluster.Terse = true
		health[i] = cluster.Health(ctx, unchanged[i].Wave == len(c.Fleet.Waves)-1)
	})
	if ctx.Err() != nil {
		return launch.ErrInterrupted
	}
	for i, cluster := range unchanged {
		plan := plans[cluster.Name]
		plan.UnhealthyBefore, plan.Expires = health[i].Outcome.FailsHealthCheck(), health[i].Expires
		plans[cluster.Name] = plan
	}

	outlook := r.Forecast(plans, doc.Time)
	for _, m := range r.Members {
		if !m.Failed || m.Health != fleet.Unhealthy {
			continue
		}
		if i := slices.IndexFunc(unchanged, func(cluster fleet.Cluster) bool { return cluster.Name == m.Name }); i >= 0 {
			health[i].Outcome = fleet.Unhealthy
			setRow(doc, c.row(unchanged[i], sighting{Report: health[i], At: doc.Time}))
		}
	}
	doc.ShowOutlook(outlook)
	return nil
}

// setRow replaces the row of a cluster, or adds it.
func setRow(doc *view.FleetDocument, row view.FleetCluster) {
	if i := slices.IndexFunc(doc.Clusters, func(old view.FleetCluster) bool { return old.Name == row.Name }); i >= 0 {
		doc.Clusters[i] = row
	} else {
		doc.Clusters = append(doc.Clusters, row)
	}
}
