package certs

import (
	"testing"
	"time"

	"certbook/actions/internal/model/trust"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/advice"

	"github.com/stretchr/testify/require"
)

// concluded returns the findings of a single master after these steps.
func concluded(held trust.Held, findings []engine.Finding, steps ...*engine.StepReport) []engine.Finding {
	held.Authorities = []trust.Authority{{Name: "ca", Key: "1"}}
	expiry := Expiry{DueWithin: "30d", Node: "node-a", Trust: held}
	rep := &engine.Report{Order: []string{"m1"}, Hosts: map[string]*engine.HostReport{"m1": {Findings: findings}},
		Steps: map[string][]*engine.StepReport{"m1": append(steps, &engine.StepReport{Outputs: expiry})}}
	Controller{}.conclude(rep)
	return rep.Hosts["m1"].Findings
}

// TestTimersWaitForEachOther has a master that fell due today, whose own timer has not run yet.
func TestTimersWaitForEachOther(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	other := func(days int) *engine.StepReport {
		return &engine.StepReport{Outputs: Proofs{Cluster: trust.View{Time: now.Format(time.RFC3339),
			Masters: []trust.Master{{Node: "node-b", Address: "192.0.2.2:6443", Served: []trust.Served{{NotAfter: now.AddDate(0, 0, days).Format(time.RFC3339)}}}}}}}
	}
	require.Len(t, concluded(trust.Held{}, nil, other(29)), 1)
	require.Empty(t, concluded(trust.Held{Unattended: true}, nil, other(29)))
	require.Len(t, concluded(trust.Held{Unattended: true}, nil, other(22)), 1)
	require.Empty(t, concluded(trust.Held{Excluded: 1}, nil, other(2)), "a script renews one after the other")
}

func TestPlannedRestartNeedsNoAttention(t *testing.T) {
	use := node.Use{Component: "kube-vip", State: string(kube.Stale), Reason: "it is old"}
	stale := []engine.Finding{engine.Finding{What: describeUse(use), Component: use.Component}.With(advice.Run(advice.Renew))}
	verify := &engine.StepReport{Outputs: Proofs{Uses: []node.Use{use}}}
	restart := func(component string) *engine.StepReport {
		return &engine.StepReport{Status: engine.StatusPlanned, Changes: []engine.Change{{Subject: component}}}
	}
	require.Empty(t, concluded(trust.Held{}, stale, restart("kube-vip"), verify))
	require.Equal(t, stale, concluded(trust.Held{}, stale, restart("etcd"), verify))
}

func TestProcessThatIsDownIsNotFine(t *testing.T) {
	down := Proofs{Uses: []node.Use{{Component: "etcd", State: string(kube.NotProven), Reason: "it is not running"}}}
	require.Equal(t, "etcd: it is not running", concluded(trust.Held{}, nil, &engine.StepReport{Outputs: down})[0].What)
}
