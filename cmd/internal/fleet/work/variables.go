package work

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/playbooks"
	"certbook/playbooks/launch"
	"certbook/schema/display"
)

// LackedVariables returns the assignments that the cluster refuses, and for which its documents have no variable.
func (c Cluster) LackedVariables(ctx context.Context, playbook string) []string {
	o := c.Options
	planWith := func(set ...string) *engine.Plan {
		o.Set, o.Lint, o.Notices = set, true, nil
		job, err := launch.New(o).Load(ctx, playbook)
		if err != nil {
			return nil
		}
		plan, _ := job.Compile() // Whoever loads the playbook next reports the error.
		return plan
	}
	all := c.Set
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

// WithoutLacked returns the cluster without those of some assignments that are meant for the overlays of other clusters.
// A variable of a built-in playbook is never one of them.
func (c Cluster) WithoutLacked(ctx context.Context, playbook string, optional []string) Cluster {
	if len(optional) == 0 {
		return c
	}
	for _, assignment := range c.LackedVariables(ctx, playbook) {
		name, _, _ := strings.Cut(assignment, "=")
		if slices.Contains(optional, assignment) && !playbooks.Declares(name) {
			fmt.Fprintf(c.Notices, "warning: this cluster has no variable %q, and goes without it\n", display.Line(name))
			c.Set = slices.DeleteFunc(slices.Clone(c.Set), func(other string) bool { return other == assignment })
		}
	}
	return c
}
