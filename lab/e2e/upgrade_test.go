//go:build e2e

package e2e_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/lab/binaries"
	"certbook/lab/cluster"
)

// These scenarios show that kubeadm can go on with a cluster that Certbook has changed.

var upgradable = cluster.Options{Version: cluster.UpgradableVersion, Disposable: true}

// TestUpgradeAfterExtension extends the CAs, upgrades the cluster, and adds a master.
func TestUpgradeAfterExtension(t *testing.T) {
	extend := onCALab(t, upgradable)
	succeeds(t, append(extend, "--set", "ca_validity=7300d")...)
	requireUpgradesAndGrows(t)
	requireExtended(t)
}

// TestUpgradeAfterRotation rotates the CAs, upgrades the cluster, and adds a master.
func TestUpgradeAfterRotation(t *testing.T) {
	onCALab(t, upgradable)
	old := steal(t)
	open := old.awaitAdmission(t)
	signs(t, "rotate-ca")
	adminConf(t)
	succeeds(t, "rotate-ca", "--set", "stage=drop")
	requireUpgradesAndGrows(t)
	requireRevoked(t, old, open)
}

// TestUpgradeAfterCustomRenewal shows what an upgrade does to a custom validity, to an added SAN and to a timer.
func TestUpgradeAfterCustomRenewal(t *testing.T) {
	on(t, cluster.Options{Version: cluster.UpgradableVersion, Masters: 1, Disposable: true})
	master := lab.Nodes[0]
	succeeds(t, "--set", "validity=1825d", "--set", "add_sans=[api.example]")
	requireDays(t, 1825)
	installCertbook(t, master)
	shell(t, master, "certbook install-timer --delay 1s --set validity=1825d")

	require.NoError(t, lab.Upgrade(t.Context()))
	requireDays(t, 365)
	requireName(t, "api.example", "-verify_hostname", true)
	shell(t, master, "systemctl is-enabled certbook.timer && systemctl is-active certbook.timer")

	before := serials(t)
	shell(t, master, "systemctl start certbook.service || { journalctl -u certbook.service --no-pager; exit 1; }")
	requireServed(t, before)
	requireDays(t, 1825)
	requireName(t, "api.example", "-verify_hostname", true)
	requireCheckPasses(t)
}

// requireUpgradesAndGrows upgrades to the next minor version, and replaces the last master by a new one. All masters
// must then have the CAs that the first had before.
func requireUpgradesAndGrows(t *testing.T) {
	t.Helper()
	const sums = "cd " + pki + " && sha256sum ca.* etcd/ca.* front-proxy-ca.* sa.*"
	cas, before := shell(t, lab.Nodes[0], sums), serials(t)

	require.NoError(t, lab.Upgrade(t.Context()))
	requireServed(t, before) // kubeadm has renewed the certificates.
	for _, n := range lab.Nodes {
		require.Contains(t, shell(t, n, "curl -sk https://"+n.Address+":6443/version"), `"v`+binaries.UsualKubernetes)
	}

	last := lab.Nodes[len(lab.Nodes)-1]
	before = serials(t)
	require.NoError(t, lab.ReplaceMaster(t.Context(), last))
	require.NotEqual(t, before[last.Host+"/etcd/peer.crt"], serials(t)[last.Host+"/etcd/peer.crt"])
	for _, n := range lab.Nodes {
		require.Equal(t, cas, shell(t, n, sums), n.Host)
	}
	requireServesDisk(t)
	requireWorks(t)
	requireCheckPasses(t)
}

// requireCheckPasses waits until 'certbook check' finds nothing. Kubelets take a while to report again.
func requireCheckPasses(t *testing.T) {
	t.Helper()
	eventually(t, func() error {
		if code, stdout, stderr, _ := call(t, "check", "-i", lab.Path("inventory.yaml")); code != 0 {
			return fmt.Errorf("check: %s", strings.TrimSpace(stdout+stderr))
		}
		return nil
	})
}
