package view

import (
	"strings"
	"testing"

	"certbook/cmd/internal/fleet"

	"github.com/stretchr/testify/require"
)

func TestNoFixLeadsPastAFailedCanary(t *testing.T) {
	const repair = "to repair the cluster with one command: certbook repair -i damaged.yaml"
	const alone = "to renew it alone: certbook run -i starving.yaml"
	adviceAfter := func(members ...fleet.Member) map[string][]string {
		r := &fleet.Rollout{Members: members}
		r.Waves = []fleet.Wave{{Name: "canary"}, {Name: "rest"}}
		d := &FleetDocument{Fleet: "stores", Command: Check, Rollout: Summary(r, fleet.Halted, now, ""), Clusters: []FleetCluster{
			{Name: "dev", State: "attention", Fix: []string{"extend-ca"}},
			{Name: "prod", State: "attention", Fix: []string{"extend-ca"}},
			{Name: "route", State: "attention", Next: []string{"first, free the disk", "then: sudo certbook run extend-ca -i route.yaml", "then check"}},
			{Name: "damaged", State: "attention", Next: []string{repair}},
			{Name: "starving", State: "urgent", Next: []string{alone}},
		}}
		d.AdviseFixes(func(_, clusters []string) string { return "--limit " + strings.Join(clusters, ",") })
		advice := map[string][]string{}
		for _, c := range d.Clusters {
			advice[c.Name] = c.Next
		}
		return advice
	}
	const waits = "it waits until the rollout of the fleet stores has passed its canary, dev"
	want := map[string][]string{
		"dev": {"to fix that: --limit dev"}, "prod": {waits}, "route": {"first, free the disk", waits}, "damaged": {repair}, "starving": {alone},
	}
	require.Equal(t, want, adviceAfter(fleet.Member{Name: "dev", Failed: true}))
	require.Equal(t, want, adviceAfter(fleet.Member{Name: "dev", Wave: 1, Failed: true}), "it stands in for the canary")

	passed := fleet.Member{Name: "dev", Changed: true, Result: fleet.Result{Outcome: fleet.Healthy}}
	later := adviceAfter(passed, fleet.Member{Name: "damaged", Wave: 1, Failed: true})
	require.Equal(t, []string{"to fix that: --limit dev,prod"}, later["prod"])
}
