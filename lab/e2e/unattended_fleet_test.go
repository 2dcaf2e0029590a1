//go:build e2e

package e2e_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// TestFleet renews a real master over SSH as the canary of a fleet. The other cluster is a directory
// that is not there, and so offline.
func TestFleet(t *testing.T) {
	on(t, cluster.Options{Masters: 1})
	leading(t) // The leases of a lab that was just reset are as old as its snapshot, and the fleet's gate does not wait for them.
	require.NoError(t, lab.Expire(t.Context(), 24*time.Hour, lab.Nodes...))
	before, site := serials(t), t.TempDir()
	file, runs := filepath.Join(site, "fleet.yaml"), filepath.Join(site, "runs")
	require.NoError(t, os.WriteFile(filepath.Join(site, "gone.yaml"),
		fmt.Appendf(nil, "version: 1\nhosts: {m1: {connection: local, root: %s/gone}}\ngroups: {masters: {hosts: [m1]}}\n", site), 0o600))
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, `version: 1
retries: 0
clusters: [{name: lab, inventory: %q}, {inventory: gone.yaml}]
waves: [{name: canary, selector: {name: lab}, soak: 5s}, {name: rest}]
`, lab.Path("inventory.yaml")), 0o600))
	ends := func(want int, args ...string) string {
		t.Helper()
		code, stdout, stderr, _ := call(t, args...)
		require.Equal(t, want, code, stdout+stderr)
		return stdout + stderr
	}

	require.Contains(t, ends(1, "fleet", "check", file, "--run-dir", runs), "2 clusters: 1 offline, 1 due")
	said := ends(1, "fleet", "run", file, "--yes", "--run-dir", runs)
	require.Contains(t, said, "lab: healthy")
	require.Contains(t, said, "2 clusters: 1 offline, 1 changed")
	requireServed(t, before)
	requireWorks(t)
	ends(0, "audit", "verify", "--run-dir", filepath.Join(runs, "fleets/fleet/clusters/lab"))
	require.Contains(t, ends(0, "fleet", "check", file, "--limit", "lab", "--run-dir", runs), "1 cluster: 1 fine")
}

// TestFleetTimer has systemd start a rollout, in the sandbox of the service. The master is its own controller.
func TestFleetTimer(t *testing.T) {
	on(t, cluster.Options{Masters: 1})
	leading(t) // The leases of a lab that was just reset are as old as its snapshot, and the fleet's gate does not wait for them.
	require.NoError(t, lab.Expire(t.Context(), 24*time.Hour, lab.Nodes...))
	before, n := serials(t), lab.Nodes[0]
	installCertbook(t, n)
	shell(t, n, `mkdir -p /etc/certbook; cd /etc/certbook
echo '{version: 1, hosts: {m1: {connection: local}}, groups: {masters: {hosts: [m1]}}}' >own.yaml
echo '{version: 1, clusters: [{inventory: own.yaml}]}' >fleet.yaml
certbook install-timer fleet.yaml --delay 1s --metrics /var/lib/certbook/fleet.prom`)
	fire(t, n)
	var said string
	eventually(t, func() error {
		if said = shell(t, n, "journalctl -u certbook.service --no-pager"); !strings.Contains(said, "Finished ") && !strings.Contains(said, "Failed ") {
			return errors.New(said)
		}
		return nil
	})
	require.Contains(t, said, "1 cluster: 1 changed")
	require.Contains(t, shell(t, n, "systemctl show -p Result certbook.service"), "Result=success")
	requireServed(t, before)
	require.Contains(t, shell(t, n, "cat /var/lib/certbook/fleet.prom"), `state="changed"} 1`)
	shell(t, n, "certbook fleet status /etc/certbook/fleet.yaml && certbook uninstall-timer")
}
