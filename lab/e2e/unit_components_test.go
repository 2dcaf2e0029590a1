//go:build e2e

package e2e_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// TestSystemdComponents renews and recovers masters whose API server and scheduler are systemd units.
func TestSystemdComponents(t *testing.T) {
	if testing.Short() {
		t.Skip("make e2e-all")
	}
	for _, playbook := range []string{"classic", "renew"} {
		t.Run(playbook, func(t *testing.T) {
			on(t, cluster.Options{SystemdComponents: true})
			require.NoError(t, lab.Expire(t.Context(), 24*time.Hour, lab.Nodes...))
			renewsUnits(t, playbook)
		})
	}
	t.Run("recover", func(t *testing.T) {
		on(t, cluster.Options{SystemdComponents: true})
		require.NoError(t, lab.Expire(t.Context(), -time.Minute, lab.Nodes...))
		require.NoError(t, lab.RestartAll(t.Context(), lab.Nodes...))
		_, err := lab.Kubectl(t.Context(), "get", "nodes", "--request-timeout=2s")
		require.Error(t, err, "the API must be gone")
		renewsUnits(t, "recover")
	})
}

// renewsUnits runs a playbook that must renew all certificates, and restart each unit. Certbook cannot know the
// version of a unit, so it restarts an API server that would reload its files.
func renewsUnits(t *testing.T, playbook string) {
	t.Helper()
	certificates, before := serials(t), unitInvocations(t)
	figures(t, "%.1f s", succeeds(t, playbook).took.Seconds())
	requireServed(t, certificates)
	requireWorks(t)
	after := unitInvocations(t)
	for unit, invocation := range after {
		require.NotEqual(t, before[unit], invocation, "%s was not restarted", unit)
	}
	requireCheckPasses(t)
	succeeds(t, playbook)
	require.Equal(t, after, unitInvocations(t), "a second run restarts nothing")
}

// unitInvocations returns what identifies the process of each unit, by host and component.
func unitInvocations(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, n := range lab.Nodes {
		for _, unit := range lab.ComponentUnits(n) {
			shell(t, n, "test ! -e /etc/kubernetes/manifests/"+unit+".yaml")
			all[n.Host+"/"+unit] = shell(t, n, "systemctl show -p InvocationID "+unit)
		}
	}
	require.Len(t, all, 2*len(lab.Nodes))
	return all
}
