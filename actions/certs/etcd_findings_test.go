package certs

import (
	"testing"
	"time"

	"certbook/engine"
	"certbook/schema/advice"

	"github.com/stretchr/testify/require"
)

// reportOfEtcd returns a check of two masters. Both have seen one certificate at an endpoint.
func reportOfEtcd(left, lifetime time.Duration) *engine.Report {
	now := time.Now()
	served := Certificate{
		Name: "etcd-server (192.0.2.21:2379)", Address: "192.0.2.21:2379", State: "ok", SHA256: "served",
		NotBefore: timestamp(now.Add(left - lifetime)), NotAfter: timestamp(now.Add(left)),
	}
	rep := &engine.Report{Run: engine.RunInfo{Started: now}, Hosts: map[string]*engine.HostReport{}, Steps: map[string][]*engine.StepReport{}}
	for _, name := range []string{"m1", "m2"} {
		etcd := externalEtcd{Endpoints: []string{served.Address}, Answered: 1, Certificates: []Certificate{served}, Hosts: 1}
		addToReport(rep, name, nil, Expiry{DueWithin: "30d", Certificates: []Certificate{{Name: "apiserver", State: "ok"}}}, Proofs{Etcd: etcd})
	}
	ConcludeEtcd(rep)
	return rep
}

func addToReport(rep *engine.Report, name string, findings []engine.Finding, outputs ...any) {
	rep.Order, rep.Hosts[name] = append(rep.Order, name), &engine.HostReport{Findings: findings}
	for _, out := range outputs {
		rep.Steps[name] = append(rep.Steps[name], &engine.StepReport{Outputs: out})
	}
}

func TestEndpointIsDueInTheLastTenthOfItsLife(t *testing.T) {
	for _, c := range []struct {
		left, lifetime time.Duration
		isDue          bool
	}{{29 * day, 365 * day, true}, {31 * day, 365 * day, false}, {10 * day, 90 * day, false}, {8 * day, 90 * day, true}} {
		rep := reportOfEtcd(c.left, c.lifetime)
		require.Equal(t, c.isDue, len(rep.Hosts["m1"].Findings) == 1, c)
		require.Empty(t, rep.Hosts["m2"].Findings, "the first master has reported it")
	}
}

func TestMemberTakesOverTheFindingOfItsEndpoint(t *testing.T) {
	for _, hasKey := range []bool{true, false} {
		rep := reportOfEtcd(day, 365*day)
		member := Expiry{EtcdHost: true, Certificates: []Certificate{{Name: "etcd-server", SHA256: "served", Renewable: hasKey, External: !hasKey}}}
		addToReport(rep, "e1", []engine.Finding{engine.Finding{Renewal: true}.With(advice.Run(advice.Renew))}, member)
		rep.Hosts["m1"].UncheckedEtcdHosts = map[string]string{"e2": "connection refused"}
		ConcludeEtcd(rep)
		require.Empty(t, rep.Hosts["m1"].Findings)
		fix := rep.Hosts["e1"].Findings[0].Advised()
		require.Equal(t, !hasKey, fix.NeedsPerson())
		if hasKey {
			require.Equal(t, advice.ExternalEtcd, fix.Playbook)
			require.Equal(t, "!e2", fix.Limit)
		} else {
			require.Contains(t, fix.String(), "cannot reach e2")
		}
	}
}

func TestSilentEndpointCountsUnlessAMemberWasChangedSince(t *testing.T) {
	for certificate, findings := range map[string]int{"etcd-server": 0, "apiserver": 1} {
		rep := &engine.Report{Hosts: map[string]*engine.HostReport{}, Steps: map[string][]*engine.StepReport{}}
		const address = "192.0.2.21:2379"
		addToReport(rep, "m1", nil, Proofs{Etcd: externalEtcd{Endpoints: []string{address}, Silent: map[string]string{address: "no answer"}}})
		addToReport(rep, "other", nil, Expiry{Certificates: []Certificate{{Name: certificate}}})
		rep.Steps["other"] = append(rep.Steps["other"], &engine.StepReport{Status: engine.StatusChanged, Started: time.Now()})
		ConcludeEtcd(rep)
		ConcludeEtcd(rep) // A check repeats it after it has added the hosts of etcd.
		require.Len(t, rep.Hosts["m1"].Findings, findings, certificate)
	}
}
