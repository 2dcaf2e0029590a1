//go:build full

package renewal_test

import (
	"fmt"
	"os"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestRunOnAHostOfEtcdStopsNoRenewal has a timer that only reads the locked host, as when two clusters share an etcd.
func TestRunOnAHostOfEtcdStopsNoRenewal(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	playbook, working := s.Dir+"/work.yaml", s.Dir+"/working"
	script := fmt.Sprintf("touch %[1]s; for i in $(seq 120); do test -e %[1]s || break; sleep 1; done", working)
	const text = "version: 1\nname: work\nplays: [{name: work, hosts: m2, steps: [{id: work, action: run-command, with: {argv: [sh, -c, %q]}}]}]\n"
	nodetest.Put(t, playbook, fmt.Sprintf(text, script), 0o600)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		clitest.Certbook(t, "run", playbook, "-i", s.Inventory, "--run-dir", t.TempDir(), "--yes")
	}()
	defer func() {
		_ = os.Remove(working)
		<-ended
	}()
	require.Eventually(t, func() bool {
		_, err := os.Stat(working)
		return err == nil
	}, time.Minute, 50*time.Millisecond)

	before := nodetest.Text(t, s.PKI("m1", "apiserver.crt"))
	require.NotContains(t, s.ends(0, "run", "--unattended", "--set", "add_sans=[api.example]"), "for another run")
	require.NotEqual(t, before, nodetest.Text(t, s.PKI("m1", "apiserver.crt")))
}
