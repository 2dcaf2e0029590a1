//go:build full

package renewal_test

import (
	"fmt"
	"os/exec"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/engine"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// requireRolledBack verifies that a run failed and left no changes behind.
func requireRolledBack(t *testing.T, m clitest.Machine, before map[string]clitest.FileState, reverted ...string) {
	t.Helper()
	require.Equal(t, before, clitest.Snapshot(t, m.Tree))
	var steps []string
	events := loggedEvents(t, m)
	for _, e := range events {
		require.NotEqual(t, engine.RevertFailed, e.Kind, e.Error)
		if e.Kind == engine.StepReverted {
			steps = append(steps, e.Step)
		}
	}
	require.Subset(t, steps, reverted)
	last := events[len(events)-1]
	require.Equal(t, engine.RunFinished, last.Kind)
	require.Equal(t, engine.OutcomeReverted, last.Outcome)
}

// TestTrapNotInUse renews where no server uses the new certificates.
func TestTrapNotInUse(t *testing.T) {
	t.Parallel()
	m := clitest.Local(t, clitest.DueMaster(t, "1.37.2"))
	before := clitest.Snapshot(t, m.Tree)
	code, _, stderr := m.Run(t, append([]string{"run", "renew"},
		clitest.Overlay(t, "- {id: verify, with: {enabled: true}, retry: {attempts: 2, delay: 10ms}}\n")...)...)
	require.Equal(t, 1, code)
	require.Contains(t, stderr, "kube-apiserver: handshake with 192.0.2.11:6443: ")
	requireRolledBack(t, m, before, "renew", "backup_kubernetes")
}

// TestTrapImmutableFile has an immutable file in the middle of the list, as some hardening
// guides recommend: that must be found before anything is changed.
func TestTrapImmutableFile(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	for _, name := range []string{"apiserver.crt", "etcd/peer.key", "../scheduler.conf"} {
		t.Run(name, func(t *testing.T) {
			m := clitest.Local(t, fresh.Copy(t))
			file := m.Tree.Path(m.Tree.PKI + "/" + name)
			if out, err := exec.Command("chattr", "+i", file).CombinedOutput(); err != nil {
				hosttest.Lacks(t, fmt.Sprintf("this test needs files that can be made immutable: %v: %s", err, out))
			}
			t.Cleanup(func() { require.NoError(t, exec.Command("chattr", "-i", file).Run()) })
			before := clitest.Snapshot(t, m.Tree)
			code, _, stderr := m.Run(t, "run", "renew")
			require.Equal(t, 1, code)
			require.Contains(t, stderr, "renew: cannot replace "+file+": immutable by chattr; run 'chattr -i -a "+file+"' first, and set the attributes again afterwards\n")
			requireRolledBack(t, m, before, "backup_kubernetes")
		})
	}
}
