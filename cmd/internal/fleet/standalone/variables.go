package standalone

import (
	"context"
	"slices"

	"certbook/cmd/internal/fleet/work"
	"certbook/playbooks/launch"
)

// A cluster may have overlays of its own, and those may have variables that the others lack. --set gives such a
// variable only to the clusters that have it.

// assignVariables notes which assignments each cluster goes without. One that no cluster has goes to all, which then
// refuse it.
func (c *Controller) assignVariables(ctx context.Context, playbook string, cache *launch.LintCache) {
	c.lacking = map[string][]string{}
	lacked := make([][]string, len(c.Fleet.Clusters))
	c.each(ctx, c.Fleet.Clusters, func(i int, cluster work.Cluster) {
		cluster.LintCache = cache
		lacked[i] = cluster.LackedVariables(ctx, playbook)
	})
	isLackedByAll := func(assignment string) bool {
		return !slices.ContainsFunc(lacked, func(ofOne []string) bool { return !slices.Contains(ofOne, assignment) })
	}
	for i, cluster := range c.Fleet.Clusters {
		c.lacking[cluster.Name] = slices.DeleteFunc(slices.Clone(lacked[i]), isLackedByAll)
	}
}
