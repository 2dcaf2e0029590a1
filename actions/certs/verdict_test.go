package certs

import (
	"bytes"
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/actions/kube/codes"
	"certbook/actions/kube/trust"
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

func TestUnprovenProcessIsReportedOnlyIfNothingExplainsIt(t *testing.T) {
	down := &engine.StepReport{Outputs: Proofs{Uses: []node.Use{{Component: "etcd", State: string(kube.NotProven)}}}}
	cause := []engine.Finding{{Code: codes.CertificateExpired}}
	require.Equal(t, cause, concluded(trust.Held{}, cause, down))
	require.Empty(t, concluded(trust.Held{}, nil, down, &engine.StepReport{Status: engine.StatusChanged}))
	require.Empty(t, concluded(trust.Held{}, nil, &engine.StepReport{Outputs: down.Outputs, Outdated: true}))
}

// reportOf returns the report of a run with these steps on the host m1.
func reportOf(steps ...*engine.StepReport) *engine.Report {
	return &engine.Report{Order: []string{"m1"}, Hosts: map[string]*engine.HostReport{"m1": {}}, Steps: map[string][]*engine.StepReport{"m1": steps}}
}

func TestSymptomsWithAKnownCauseAreLeftOut(t *testing.T) {
	silent := trust.View{Silent: []trust.Silent{{Node: "w1"}}, More: 3}
	noAPI := silent
	noAPI.Problem = "connection refused"
	for name, c := range map[string]struct {
		expiry     Expiry
		step       engine.StepReport
		view, want trust.View
	}{
		"without a cause, they stay":               {view: noAPI, want: noAPI},
		"the control plane has expired":            {expiry: Expiry{PlaneExpired: 1}, view: noAPI},
		"an expired certificate stops the API":     {expiry: Expiry{Expired: 1}, view: noAPI},
		"so does a broken one":                     {expiry: Expiry{Broken: 1}, view: noAPI},
		"and an unreadable one":                    {expiry: Expiry{Unreadable: 1}, view: noAPI},
		"if the API answers, they explain nothing": {expiry: Expiry{Expired: 1}, view: silent, want: silent},
		"a step has waited for the nodes":          {step: engine.StepReport{Role: engine.RoleAwaitsNodes}, view: noAPI, want: trust.View{Problem: noAPI.Problem}},
		"that step is disabled":                    {step: engine.StepReport{Role: engine.RoleAwaitsNodes, Disabled: true}, view: silent, want: silent},
	} {
		rep := reportOf(&engine.StepReport{Outputs: c.expiry}, &engine.StepReport{Outputs: Proofs{Cluster: c.view}}, &c.step)
		require.Equal(t, c.want, hostsToCompare(rep)[0].View, name)
	}
}

func TestOnlyAWrongAdminConfKeepsACheckFromAsking(t *testing.T) {
	const insecure = "insecure-skip-tls-verify: true\n    server: https:"
	for name, c := range map[string]struct {
		file, server string
		blocks       bool
	}{
		"kubectl refuses admin.conf":         {"admin.conf", insecure, true},
		"a check does not read this file":    {"scheduler.conf", insecure, false},
		"a check names the server's address": {"admin.conf", "server: http:", false},
	} {
		m := newMaster(t)
		file := "/etc/kubernetes/" + c.file
		m.Put(file, bytes.Replace(m.Files()[file].Data, []byte("server: https:"), []byte(c.server), 1))
		checked := m.check(&CheckExpiry{})

		require.Equal(t, []string{codes.Setting}, codesOf(checked.Findings), name)
		expiry, ok := checked.Outputs.(Expiry)
		require.True(t, ok)
		require.Equal(t, c.blocks, expiry.WrongInAdminConf == checked.Findings[0].What, name)
	}
}

func TestSilentKubeletIsExplained(t *testing.T) {
	for name, c := range map[string]struct {
		step engine.StepReport
		want bool
	}{
		"not by a good certificate": {engine.StepReport{Outputs: Expiry{}}, false},
		"by one that is due":        {engine.StepReport{Outputs: Expiry{KubeletDue: 1}}, true},
		"by a change":               {engine.StepReport{Status: engine.StatusChanged}, true},
	} {
		require.Equal(t, c.want, hostsToCompare(reportOf(&c.step))[0].Explained, name)
	}
}

func TestUnreachableMastersAreNamedOnce(t *testing.T) {
	rep := &engine.Report{
		Hosts: map[string]*engine.HostReport{"m1": {}, "m2": {Unreachable: true}, "w1": {Unreachable: true}},
		Plays: []engine.PlayReport{
			{Group: "masters", Batches: [][]string{{"m1"}, {"m2", "unknown"}}},
			{Group: "workers", Batches: [][]string{{"w1"}}},
			{Group: "masters", Batches: [][]string{{"m2"}}},
		},
	}
	require.Equal(t, []string{"m2"}, unreachableMasters(rep))
}

func TestNextDueOfAHost(t *testing.T) {
	earlier, later := noon.Add(-day), noon.Add(day)
	replaced := hostSteps{expiry: Expiry{NextDue: timestamp(noon)}, expiryIsOutdated: true}
	for name, c := range map[string]struct {
		steps            hostSteps
		outcome          engine.Outcome
		due, ofOtherHost time.Time
		want             time.Time
	}{
		"stays if nothing was replaced":      {steps: hostSteps{expiry: replaced.expiry}, outcome: engine.OutcomeOK, due: noon, want: noon},
		"is unknown after a replacement":     {steps: replaced, outcome: engine.OutcomeOK, due: noon},
		"stays if the run was rolled back":   {steps: replaced, outcome: engine.OutcomeReverted, due: noon, want: noon},
		"stays if another step has said it":  {steps: replaced, outcome: engine.OutcomeOK, due: later, want: later},
		"is that of an earlier other master": {due: noon, ofOtherHost: earlier, want: earlier},
		"but not of a later one":             {due: noon, ofOtherHost: later, want: noon},
	} {
		require.Equal(t, c.want, c.steps.correctDue(c.due, trust.Verdict{Due: c.ofOtherHost}, c.outcome), name)
	}
}

func TestFindingsThatTheRunTakesCareOf(t *testing.T) {
	due := engine.Finding{Renewal: true, OnlyDue: true}.With(advice.Run(advice.Renew))
	expired := engine.Finding{Renewal: true}.With(advice.Run(advice.Renew))
	dueOnWorker := engine.Finding{OnlyDue: true}.With(advice.Run(advice.Kubelets))
	etcd := engine.NewFinding("", advice.Run(advice.SystemdEtcd))
	extend := engine.NewFinding("", advice.Run(advice.Extend))
	publish := engine.NewFinding("", trust.PublishCA())
	plannedCA := Expiry{Trust: trust.Held{Authorities: []trust.Authority{{Pending: true}}}}
	for name, c := range map[string]struct {
		finding   engine.Finding
		step      engine.StepReport
		isLeftOut bool
	}{
		"due, in a check":                     {due, engine.StepReport{Effect: engine.Reads}, false},
		"due, in a renewal":                   {due, engine.StepReport{Effect: engine.Changes, Role: engine.RoleRenewsDue}, false},
		"due, in a playbook before a renewal": {due, engine.StepReport{Effect: engine.Changes}, true},
		"expired, in such a playbook":         {expired, engine.StepReport{Effect: engine.Changes}, false},
		"due on a worker, in such a playbook": {dueOnWorker, engine.StepReport{Effect: engine.Changes}, false},
		"etcd, which the plan renews":         {etcd, engine.StepReport{Role: engine.RoleRenewsEtcd, Status: engine.StatusPlanned}, true},
		"etcd, whose step is skipped":         {etcd, engine.StepReport{Role: engine.RoleRenewsEtcd, Status: engine.StatusSkipped}, false},
		"etcd, in another plan":               {etcd, engine.StepReport{Status: engine.StatusPlanned}, false},
		"a CA that the plan replaces":         {extend, engine.StepReport{Outputs: plannedCA}, true},
		"a CA that stays":                     {extend, engine.StepReport{}, false},
		"cluster-info, which was written":     {publish, engine.StepReport{Role: engine.RolePublishesCA, Status: engine.StatusChanged}, true},
		"cluster-info, whose step is skipped": {publish, engine.StepReport{Role: engine.RolePublishesCA, Status: engine.StatusSkipped}, false},
		"cluster-info, after another change":  {publish, engine.StepReport{Status: engine.StatusChanged}, false},
	} {
		rep := reportOf(&c.step, &engine.StepReport{Effect: engine.Reads})
		rep.Hosts["m1"].Findings = []engine.Finding{c.finding}
		Controller{}.conclude(rep)
		require.Equal(t, c.isLeftOut, len(rep.Hosts["m1"].Findings) == 0, name)
	}
}

func TestPostponedRenewalIsNotBlamedForACopy(t *testing.T) {
	copied := homeCopy{}.finding("/root/.kube/config", true, time.Now())
	renewal, gate := &engine.StepReport{Effect: engine.Changes, Role: engine.RoleRenewsDue}, &engine.StepReport{Postponed: "frozen"}
	adviceAfter := func(steps ...*engine.StepReport) advice.Advice {
		findings := []engine.Finding{copied}
		sumUpSteps(steps).adviseOnLeftCopies(findings)
		return findings[0].Advised()
	}
	require.True(t, adviceAfter(gate, renewal).Runs(advice.Renew))
	require.False(t, adviceAfter(renewal, gate).Runs(advice.Renew))
}

func TestAnotherMasterSignsDamagedCertificates(t *testing.T) {
	steps := hostSteps{expiry: Expiry{Certificates: []Certificate{
		{CA: "ca", Path: "/good.crt"},
		{CA: "etcd-ca", Path: "/peer.crt", Reason: "peer is broken"},
		{CA: "ca", Path: "/api.crt", Reason: "api is broken"},
		{CA: "ca", Path: "/lost.crt", Reason: "no such file"},
	}}}
	const restore = "certbook run restore-ca"
	for file, want := range map[string]string{"/api.crt": restore, "/lost.crt": restore, "/peer.crt": "ask the owner", "/good.crt": "ask the owner"} {
		findings := []engine.Finding{{Path: file, Cure: "ask the owner"}}
		steps.preferOtherSigner(findings, trust.Verdict{GetsKeys: []string{"ca"}, Mend: advice.Run(advice.Restore)})
		require.Equal(t, want, findings[0].Cure, file)
	}
}
