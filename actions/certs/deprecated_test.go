package certs

import (
	"testing"

	"certbook/engine"
	"certbook/schema/advice"

	"github.com/stretchr/testify/require"
)

func TestQuorumLost(t *testing.T) {
	good, expired, noMaster := &Expiry{}, &Expiry{EtcdExpired: 1}, &Expiry{OnlyOthers: true}
	for name, c := range map[string]struct {
		hosts []*Expiry
		want  bool
	}{
		"one of three has expired":            {[]*Expiry{good, good, expired}, false},
		"two of three have":                   {[]*Expiry{good, expired, expired}, true},
		"two of five have":                    {[]*Expiry{good, good, good, expired, expired}, false},
		"an unchecked master is not good":     {[]*Expiry{good, good, good, nil, expired, expired}, true},
		"a host that is no master is ignored": {[]*Expiry{good, noMaster, noMaster, expired, expired}, true},
	} {
		require.Equal(t, c.want, QuorumLost(len(c.hosts), func(i int) *Expiry { return c.hosts[i] }), name)
	}
}

func TestFlagsAreAddedToAdvisedRuns(t *testing.T) {
	host := &engine.HostReport{Findings: []engine.Finding{engine.NewFinding("due", advice.Run(advice.Renew)), {Cure: "call the owner"}}}
	controller := Controller{Flags: func(string) (string, bool) { return " -i hosts.yaml", true }}
	controller.addFlags(&engine.Report{Hosts: map[string]*engine.HostReport{"m1": host}})
	require.Equal(t, "certbook run renew -i hosts.yaml", host.Findings[0].Cure)
	require.Equal(t, "call the owner", host.Findings[1].Cure)
}
