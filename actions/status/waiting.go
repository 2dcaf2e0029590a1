package status

import (
	"slices"
	"time"

	"certbook/actions/certs"
	"certbook/schema/advice"
)

// Wait replaces the advice to run a playbook with the reason why the cluster has to wait. A cluster keeps its advice
// if it is urgent or damaged, or if a run has stopped halfway.
func (c *Cluster) Wait(reason string, now time.Time) {
	if c.Urgency(now) == certs.Urgent || len(c.Unfinished) > 0 || slices.ContainsFunc(c.route, isRepair) {
		return
	}
	changesCluster := func(a advice.Advice) bool { return a.Verb == advice.VerbRun && !a.Runs(advice.CheckOnly) }
	instead := advice.Manual(reason)
	if first := slices.IndexFunc(c.nextSteps, changesCluster); first >= 0 {
		c.nextSteps = append(slices.Clone(c.nextSteps[:first]), instead)
		c.Next = sentences(c.nextSteps)
	}
	for _, h := range c.Hosts {
		for i, f := range h.Findings {
			if changesCluster(f.Advised()) {
				h.Findings[i] = f.With(instead)
				h.Findings[i].Own = advice.Advice{}
			}
		}
	}
}
