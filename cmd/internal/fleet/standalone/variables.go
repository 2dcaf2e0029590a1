package standalone

import (
	"context"
	"slices"
	"strings"

	"certbook/cmd/internal/fleet/work"
	"certbook/engine"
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
		lacked[i] = lackedBy(ctx, cluster.Options, playbook)
	})
	isLackedByAll := func(assignment string) bool {
		return !slices.ContainsFunc(lacked, func(ofOne []string) bool { return !slices.Contains(ofOne, assignment) })
	}
	for i, cluster := range c.Fleet.Clusters {
		c.lacking[cluster.Name] = slices.DeleteFunc(slices.Clone(lacked[i]), isLackedByAll)
	}
}

// lackedBy returns the assignments that a cluster refuses, and for which its documents have no variable.
func lackedBy(ctx context.Context, o launch.Options, playbook string) []string {
	planWith := func(set ...string) *engine.Plan {
		o.Set, o.Lint, o.Notices = set, true, nil
		job, err := launch.New(o).Load(ctx, playbook)
		if err != nil {
			return nil
		}
		plan, _ := job.Compile() // [Controller.Examine] reports the error.
		return plan
	}
	all := o.Set
	if len(all) == 0 || planWith(all...) != nil {
		return nil
	}
	plain := planWith()
	return slices.DeleteFunc(slices.Clone(all), func(assignment string) bool {
		name, _, _ := strings.Cut(assignment, "=")
		hasVariable := func(host string) bool { _, has := plain.Hosts[host].Vars[name]; return has }
		return plain == nil || slices.ContainsFunc(plain.HostNames(), hasVariable) || planWith(assignment) != nil
	})
}
