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

// These scenarios show that kubeadm can go on with a cluster whose CAs Certbook has changed.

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
