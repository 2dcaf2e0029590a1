//go:build e2e

package e2e_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestExitsDuringARun breaks the kubelet or the API server in the middle of the renewal of an expired master. The run
// must not wait for it, but quote its log, and leave the new certificates in place.
func TestExitsDuringARun(t *testing.T) {
	if testing.Short() {
		t.Skip("the tests of actions/restart do the same on a host in memory: make e2e-all")
	}
	for _, layout := range repairLayouts() {
		for _, c := range []struct{ name, file, flag string }{
			{"kubelet", "/var/lib/kubelet/kubeadm-flags.env", "--hostname-override"},
			{"kube-apiserver", apiServerManifest, "--secure-port"},
		} {
			t.Run(layout.Version+"/"+c.name, func(t *testing.T) {
				on(t, layout)
				n := lab.Nodes[0]
				expire(t, everything, n)
				reboot(t, n)
				overlay := filepath.Join(t.TempDir(), "overlay.yaml")
				require.NoError(t, os.WriteFile(overlay, []byte(`version: 1
name: break
insert:
  - after: renew
    steps:
      - {id: break, action: run-command, with: {argv: [sed, -i, s/`+c.flag+`/--mistake/, `+c.file+`]}}
`), 0o644))
				r := play(t, "-f", overlay, "--limit", n.Host)
				t.Log(r.stderr)
				require.NotZero(t, r.code)
				require.Contains(t, reply{screen: r.stderr}.words(), "unknown flag: --mistake")
				require.NotContains(t, r.stderr, "revert failed")
				require.Greater(t, time.Until(onDisk(t, n, pki+"apiserver.crt").NotAfter), 300*24*time.Hour)
				figures(t, "the whole run took %.0f s", r.took.Seconds())
			})
		}
	}
}
