package renew

import (
	"testing"
	"time"

	"certbook/actions/gate"
	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestHalfRenewed: a pair of which only the key was replaced is renewed, and does not block
// the renewal.
func TestHalfRenewed(t *testing.T) {
	n, _ := nodetest.Serving(t)
	n.Facts, n.Kubeadm = "uid 0\n", "v1.34.3"
	f, _ := n.File("/etc/kubernetes/pki/front-proxy-client.key")
	n.Put("/etc/kubernetes/pki/apiserver.key", f.Data)
	preflight := gate.PreflightSpec(time.Now).New(engine.Workspace{}).(*gate.Preflight)
	preflight.MaxClockSkew = schema.Duration(time.Hour * 1e6)
	res, err := preflight.Check(t.Context(), n)
	require.NoError(t, err)
	require.Equal(t, []string{"apiserver"}, res.Outputs.(gate.Readiness).HalfRenewed)
	res, err = (&RenewCerts{}).Check(t.Context(), n)
	require.NoError(t, err)
	require.Len(t, res.Changes, 1)
	require.Equal(t, "apiserver does not match its private key", res.Changes[0].Subject+" "+res.Changes[0].From)
}
