package certs

import (
	"strings"
	"testing"

	"certbook/actions/kube"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestAPIServerIsAskedAheadOnlyIfItsAddressIsKnown(t *testing.T) {
	const address = "172.30.0.11"
	for name, c := range map[string]struct {
		expect                 func(engine.Probe, string)
		ip                     string
		asksAPI, asksForCAInfo bool
	}{
		"without an address":        {ExpectedFirst, "", false, false},
		"with an address":           {Expected, address, true, false},
		"the first host of a check": {ExpectedFirst, address, true, true},
	} {
		m := newMaster(t)
		c.expect(m, c.ip)
		require.Equal(t, c.asksAPI, strings.Contains(m.commands(), kube.ServersPath), name)
		require.Equal(t, c.asksForCAInfo, strings.Contains(m.commands(), "cluster-info"), name)
	}
}

func TestNothingIsAskedAheadIfTheAnswerWouldBeForgotten(t *testing.T) {
	m := newMaster(t)
	m.check(&CheckExpiry{Final: true})
	require.NotContains(t, m.commands(), kube.ServersPath)
}
