package restart

import (
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/actions/kube/cri"
	"certbook/actions/node"
	"certbook/actions/node/nodetest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestCost compares the estimate for an API server with what the lab has measured.
func TestCost(t *testing.T) {
	n := nodetest.NewNode(t, "crictl")
	now, err := n.Now(t.Context())
	require.NoError(t, err)
	first, recent, old := cri.Container{StartedAt: now}, cri.Container{StartedAt: now, Attempt: 1}, cri.Container{StartedAt: now.Add(-time.Hour), Attempt: 1}
	for _, c := range []struct {
		runtime  kube.RuntimeKind
		method   string
		grace    time.Duration
		running  cri.Container
		measured float64
	}{
		{kube.Containerd, "auto", 5 * time.Second, first, 7},
		{kube.Containerd, "auto", 5 * time.Second, old, 7},
		{kube.Containerd, "auto", 30 * time.Second, first, 32.3},
		{kube.Containerd, "manifest", 5 * time.Second, recent, 34.8},
		{kube.Docker, "auto", 5 * time.Second, first, 16},
		{kube.Docker, "auto", 5 * time.Second, recent, 32},
	} {
		a := &RestartContainer{Method: c.method, Grace: schema.Duration(c.grace)}
		cost := a.cost(t.Context(), n, node.Containers{Runtime: kube.Runtime{Kind: c.runtime}, Tool: "crictl"}, kube.Manifest{Component: kube.APIServer}, c.running)
		require.InDelta(t, c.measured, cost.Takes.Seconds(), 2, "%+v", c)
	}
}
