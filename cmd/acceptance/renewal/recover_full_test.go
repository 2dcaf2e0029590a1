//go:build full

package renewal_test

import (
	"regexp"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// planOnRealRoots calls a plan, and repeats it with the IDs that declare its root directories to be real hosts.
func planOnRealRoots(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	code, stdout, stderr = clitest.Certbook(t, args...)
	ids := regexp.MustCompile(`root-[0-9a-f]{16}`).FindAllString(stdout+stderr, -1)
	if len(ids) == 0 {
		return code, stdout, stderr
	}
	return clitest.Certbook(t, append(args, "--set", "restart_anyway=["+strings.Join(ids, ", ")+"]")...)
}

// TestRecoverExplainsItsLimits checks that recover only runs if expired certificates keep the control plane down.
func TestRecoverExplainsItsLimits(t *testing.T) {
	t.Parallel()
	inventory, ends := threeMasters(t)
	plan := func() string {
		args := append([]string{"plan", "recover", "-i", inventory}, clitest.Overlay(t, "- {id: preflight, off: these are no machines}\n")...)
		code, out, stderr := planOnRealRoots(t, args...)
		require.Equal(t, 1, code, out)
		return stderr
	}
	const refused = "the control plane still works with the certificates that have not expired; use 'certbook run renew -"
	// These hosts have no CAs, so a plan that gets past the refusal fails when it reaches the renewal.
	const reachesRenewal = "certbook: m1, m2, m3: renew: CA ca: /etc/kubernetes/pki/ca.crt: no such file"
	ends("apiserver.crt", map[string]int{"m1": -1, "m2": 300, "m3": -1})
	require.Contains(t, plan(), reachesRenewal, "no API server answers")
	ends("apiserver.crt", map[string]int{"m1": 5, "m3": 300})
	require.Contains(t, plan(), refused)

	ends("etcd/peer.crt", map[string]int{"m1": -1, "m2": -1, "m3": 300})
	require.Contains(t, plan(), reachesRenewal, "etcd has no quorum")

	code, out, _ := clitest.Local(t, good(t, "1.34.3")).Run(t, "plan", "recover") // as in a second run
	require.Zero(t, code)
	require.NotContains(t, out, refused)
}

// TestQuorumLost checks that renew refuses to run one master at a time if etcd's
// certificates have expired on most masters: no single one could start again on its own.
func TestQuorumLost(t *testing.T) {
	t.Parallel()
	inventory, ends := threeMasters(t)
	ends("apiserver.crt", map[string]int{"m1": 300, "m2": 300, "m3": 300})
	for _, playbook := range []string{"renew", "seed"} {
		plan := func() string {
			args := append([]string{"plan", playbook, "-i", inventory}, clitest.Overlay(t, "- {id: preflight, off: these are no machines}\n")...)
			_, out, stderr := clitest.Certbook(t, args...)
			return out + stderr
		}
		const refused = "etcd has no quorum, because its certificates have expired or are damaged on too many masters; renewing one master at a time cannot work"
		ends("etcd/peer.crt", map[string]int{"m1": -1, "m2": 300, "m3": 300})
		require.NotContains(t, plan(), refused)
		ends("etcd/peer.crt", map[string]int{"m3": -1})
		require.Contains(t, plan(), refused)
	}
}
