//go:build full

package renewal_test

import (
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// good creates a node on which no certificate is due.
func good(t *testing.T, version string) kubeadm.Tree {
	t.Helper()
	tree := kubeadm.Layout(t, kubeadm.Options{Version: version, ECDSA: true})
	kubeadm.Reissue(t, tree, []string{"kubelet.conf"}, time.Now().Add(-time.Hour), time.Now().Add(300*24*time.Hour))
	return tree
}

// TestTrapDamagedAndNothingDue checks that a plan and a run fail if a CA cannot
// be read, even if all others are valid, unless an overlay allows it.
func TestTrapDamagedAndNothingDue(t *testing.T) {
	t.Parallel()
	fresh := good(t, "1.34.3")
	for name, trap := range map[string]struct {
		set  func(*testing.T, kubeadm.Tree)
		told string // the overlay that lets it pass
		want []string
	}{
		"certificate and its CA": {
			func(t *testing.T, tree kubeadm.Tree) {
				kubeadm.Corrupt(t, tree, "apiserver")
				kubeadm.Corrupt(t, tree, "ca")
			},
			"names: [etcd-server, etcd-peer]",
			[]string{"CA ca: /etc/kubernetes/pki/ca.crt: no PEM certificate"},
		},
		"CA": {
			func(t *testing.T, tree kubeadm.Tree) { kubeadm.Corrupt(t, tree, "front-proxy-ca") },
			"names: [apiserver]",
			[]string{"renew: CA front-proxy-ca: /etc/kubernetes/pki/front-proxy-ca.crt: no PEM certificate"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := clitest.Local(t, fresh.Copy(t))
			trap.set(t, m.Tree)
			before := clitest.Snapshot(t, m.Tree)
			for _, command := range []string{"plan", "run"} {
				code, _, stderr := m.Run(t, command, "renew")
				require.Equal(t, 1, code, command)
				for _, w := range trap.want {
					require.Contains(t, stderr, w)
				}
				require.Equal(t, before, clitest.Snapshot(t, m.Tree))
			}
			code, _, stderr := m.Run(t, append([]string{"run", "renew"}, clitest.Overlay(t, "- {id: renew, with: {"+trap.told+"}}\n")...)...)
			require.Equal(t, 3, code, "the damage is still reported: %s", stderr)
			require.Equal(t, before, clitest.Snapshot(t, m.Tree))
		})
	}
}
