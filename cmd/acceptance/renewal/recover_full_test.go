//go:build full

package renewal_test

import (
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestRecoverExplainsItsLimits checks that recover names the hosts with expired certificates,
// and what it does not guarantee because of them. If nothing has expired, it refuses to
// run.
func TestRecoverExplainsItsLimits(t *testing.T) {
	t.Parallel()
	inventory, ends := threeMasters(t)
	plan := func() string {
		args := append([]string{"plan", "recover", "-i", inventory}, clitest.Overlay(t, "- {id: preflight, off: these are no machines}\n")...)
		_, out, stderr := clitest.Certbook(t, args...)
		return out + stderr
	}
	const rule = "the control plane is down already, so all masters are changed at once, and the gates for etcd, API servers and leases do not apply"
	const refused = "the control plane still works with the certificates that have not expired; use 'certbook run renew'"
	ends("apiserver.crt", map[string]int{"m1": -1, "m2": 300, "m3": -1})
	require.Contains(t, plan(), "certificates have expired on m1, m3: "+rule, "no API server answers")
	ends("apiserver.crt", map[string]int{"m1": 5, "m3": 300})
	out := plan()
	require.Contains(t, out, refused)
	require.NotContains(t, out, rule)

	ends("etcd/peer.crt", map[string]int{"m1": -1, "m2": -1, "m3": 300})
	require.Contains(t, plan(), "certificates have expired on m1, m2: "+rule)

	code, out, _ := clitest.Local(t, good(t, "1.34.3")).Run(t, "plan", "recover") // as in a second run
	require.Zero(t, code)
	require.NotContains(t, out, rule)
}
