//go:build compat

package compat

import (
	"os"
	"testing"
	"time"

	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestRunWithTheKubesprayOverlay renews with real kubeadm and the example of the one release that had it.
func TestRunWithTheKubesprayOverlay(t *testing.T) {
	t.Parallel()
	tree := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true, CertificatesDir: "/etc/kubernetes/ssl", Remaining: 20 * 24 * time.Hour})
	require.NoError(t, os.MkdirAll(tree.Path("/usr/local/bin"), 0o755))
	require.NoError(t, os.Symlink(tree.Binary, tree.Path("/usr/local/bin/kubeadm")))
	require.NoError(t, os.WriteFile(tree.Path("/usr/local/bin/kubectl"), []byte("#!/bin/sh\necho 'The connection to the server was refused' >&2\nexit 1\n"), 0o755))
	u := newUpgrade(t, "0.1.0")
	u.copyPlaybooks()
	flags := " -f copies/examples/kubespray/overlay.yaml --set verify_served=false --root " + tree.Root // nothing runs there
	const warning = "finds the certificates directory by itself"
	require.Contains(t, u.want(3, u.now, "check"+flags).stderr, warning)
	require.Contains(t, u.want(0, u.now, "run --yes --set restart=none"+flags).stderr, warning)
	u.requireRenewed(tree.Path("/etc/kubernetes/ssl"))
	glob(t, tree.Root, "var/backups/certbook/*/etc@kubernetes/ssl/apiserver.crt")
}
