package view

import (
	"slices"
	"strings"

	"certbook/schema/display"
)

// clustersPerFix is how many clusters one advised command names, so that it stays short enough to read.
const clustersPerFix = 20

// AdviseFixes gives advice to the clusters whose problem the rollout of another playbook fixes, such as a CA that
// ends soon. Clusters of one site that need the same rollout share one command, those that expire first together.
// Clusters that wait for a failed canary get no command.
//
// command returns the command line that rolls fix, a playbook with its flags, out to some clusters.
func (d *FleetDocument) AdviseFixes(command func(fix, clusters []string) string) {
	d.holdAdviceBack()
	byUrgency := slices.SortedStableFunc(slices.Values(d.Clusters), byExpiry)
	sameFix := groups(byUrgency, func(c FleetCluster) string {
		if c.level() != minor && c.level() != urgent { // A cluster that has failed needs other advice first.
			return ""
		}
		if c.Fix == nil || c.Next != nil { // Next has the whole route if that has several steps.
			return ""
		}
		return c.Labels["site"] + " " + strings.Join(c.Fix, " ")
	})
	advice := map[string]string{}
	for _, group := range sameFix {
		for batch := range slices.Chunk(group, clustersPerFix) {
			text := display.Message("to fix that: %s", command(batch[0].Fix, names(batch)))
			for _, c := range batch {
				advice[c.Name] = text
			}
		}
	}
	for i, c := range d.Clusters {
		if text, found := advice[c.Name]; found {
			d.Clusters[i].Next = []string{text}
		}
	}
}
