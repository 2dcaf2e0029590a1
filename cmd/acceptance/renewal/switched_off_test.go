//go:build full

package renewal_test

import (
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestSwitchedOff has a cluster that was switched off until its certificates had expired.
func TestSwitchedOff(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, -26*time.Hour, func(root string) { // the sandbox's kubectl would always answer
		nodetest.Put(t, root+"/usr/local/bin/kubectl", "#!/bin/sh\nopenssl x509 -noout -checkend 0 -in "+root+"/etc/kubernetes/pki/apiserver.crt >&2 &&\n"+
			"exec "+root+"/usr/bin/kubectl \"$@\"\n", 0o755)
	})
	plan := s.Ends(0, "plan", "recover")
	require.Contains(t, plan, "The API on m1, m2, m3 is not healthy now.")
	require.NotContains(t, plan, "stays up")

	advice := ": certbook run recover -i " + s.Inventory
	sent, notify := clitest.NotifyChannel(t)
	for _, args := range [][]string{{"plan"}, {"run", "--yes"}, {"run", "--unattended", "--notify", notify}} {
		require.Contains(t, s.Ends(1, args...), advice, "without the inventory it would be for this machine")
	}
	require.Contains(t, nodetest.Text(t, sent), advice)
	code, shown, _ := clitest.Certbook(t, "status", "--run-dir", s.Runs)
	require.Equal(t, 4, code)
	require.Contains(t, shown, "first expiry  26 hours ago")
	require.Contains(t, shown, advice)

	require.Contains(t, s.Ends(0, "run", "--unattended", "--set", "auto_recover=true"), "renewed    33 certificates")
	for _, host := range []string{"m1", "m2", "m3"} {
		pki := filepath.Join(s.Dir, host, "etc/kubernetes/pki/etcd")
		out, err := exec.CommandContext(t.Context(), "openssl", "verify", "-trusted", pki+"/ca.crt", pki+"/peer.crt").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	require.Contains(t, s.Ends(0, "check"), "are valid and in use")
	code, shown, _ = clitest.Certbook(t, "status", "--run-dir", s.Runs)
	require.Zero(t, code)
	require.NotContains(t, shown, advice)
}
