package standalone

import (
	"context"
	"slices"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/work"
	"certbook/schema/display"
)

// RecoverDespiteRefusal recovers the expired clusters that allow it, for a timer whose documents are refused. It returns
// a line for each of them. A wave that needs an approval is left out, as in the timer's rollout.
func (c *Controller) RecoverDespiteRefusal(ctx context.Context, playbook string, stop <-chan struct{}) []string {
	needsApproval := func(cluster fleet.Cluster) bool { return c.Fleet.Waves[cluster.Wave].Approval }
	clusters := slices.DeleteFunc(slices.Clone(c.Fleet.Clusters), needsApproval)
	lines := make([]string, len(clusters))
	c.each(ctx, clusters, func(i int, cluster work.Cluster) {
		cluster.Fleet, cluster.Control.Stop = c.Fleet.Name, stop
		cluster.Metrics, cluster.Notify, cluster.NotifyErr = "", nil, nil // The fleet reports for all.
		if line := cluster.RecoverDespiteRefusal(ctx, playbook); line != "" {
			lines[i] = display.Message("%s: %s", cluster.Name, line)
		}
	})
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" })
}
