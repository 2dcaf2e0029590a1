//go:build full

package customizing_test

import (
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func TestLoadBalancerExampleKeepsTheLastReadyServer(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	run := []string{
		"certbook", "run", "--yes", "-i", s.Inventory, "--limit", "m1", "--set", "haproxy=" + s.Server,
		"-f", "../../../playbooks/examples/load-balancer/overlay.yaml",
	}
	before := s.Files(t)
	for _, other := range []string{
		`,{"name":"m2","admin_state":"maint","operational_state":"down"}`,
		`,{"name":"m2","admin_state":"drain","operational_state":"up"}`,
		`,{"name":"m2","admin_state":"ready","operational_state":"down"}`,
	} {
		nodetest.Put(t, s.Dir+"/other_servers", other, 0o600)
		require.Contains(t, s.Exits(t, 1, run...), "m1 is the last server of the backend kube-apiserver that is up and ready")
		require.NoFileExists(t, s.Dir+"/admin_state")
		require.Empty(t, s.ChangedSince(t, before))
	}

	nodetest.Put(t, s.Dir+"/other_servers", "", 0o600) // m1 is the only server.
	s.Exits(t, 0, run...)
	require.Equal(t, []string{"load balancer: drain as admin secret", "load balancer: ready as admin secret"}, s.Told(t))
}
