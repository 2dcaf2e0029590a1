package view

import (
	"strings"
	"testing"

	"certbook/cmd/internal/fleet"
	"certbook/schema/advice"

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

// commands are those of a cluster without flags.
type commands struct{}

func (commands) Check() advice.Advice { return advice.Run("check") }
func (commands) Renew() advice.Advice { return advice.Run(advice.Renew) }

func TestMessageOfAHaltHasTheCanaryAndTheClusterThatExpiresFirst(t *testing.T) {
	r := &fleet.Rollout{Members: []fleet.Member{
		{Name: "dev", Failed: true},
		{Name: "first", Wave: 1, Step: fleet.Run, Result: fleet.Result{Expires: now.AddDate(0, 0, 5)}},
	}}
	r.Waves = []fleet.Wave{{Name: "canary"}, {Name: "rest"}}
	plan := strings.Repeat("renew everything, ", 20)
	d := &FleetDocument{Fleet: "stores", Command: Run, Time: now, Rollout: Summary(r, fleet.Halted, now, "certbook fleet run"), Clusters: []FleetCluster{
		{Name: "dev", State: "failed", Reason: "the smoke test has failed, " + plan, Run: "1"},
		{Name: "first", State: "due", Reason: plan, LastDays: true, Expires: now.AddDate(0, 0, 5), Alone: commands{}},
		{Name: "second", State: "due", Reason: plan, LastDays: true, Expires: now.AddDate(0, 0, 9), Alone: commands{}},
	}}
	d.FailInLastDays()
	text := d.Message("id", 0).Text
	require.Contains(t, text, "dev: the smoke test has failed")
	require.Contains(t, text, "certbook report")
	require.Contains(t, text, "to renew it alone: certbook run")
	require.Empty(t, d.Clusters[2].Next)
}
