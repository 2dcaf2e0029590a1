//go:build full

package customizing_test

import (
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestOwnStepsAreResumed interrupts a playbook that only restarts what it has renewed, between the two.
func TestOwnStepsAreResumed(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	book, before := s.Dir+"/own.yaml", s.Files(t)
	nodetest.Put(t, book, `version: 1
name: own
plays:
  - name: renew
    hosts: m1
    steps:
      - {id: expiry, action: check-expiry}
      - {id: renew, action: renew-certs, when: steps.expiry.due > 0}
      - {id: pods, action: restart-container, when: steps.renew.changed}
      - {id: test, action: run-command, with: {argv: [test, "!", -e, `+s.Dir+`/no-test], read_only: true}}
`, 0o600)
	check := []string{"certbook", "check", "-i", s.Inventory, "--limit", "m1"}
	s.Exits(t, 130, "certbook-cut", "stop", "step-changed m1/renew", "run", book, "-i", s.Inventory, "--yes")
	require.Contains(t, s.Exits(t, 3, check...), "STALE")
	s.Exits(t, -1, "certbook-cut", "kill", "step-started m1/test", "resume", "--yes")
	require.NotContains(t, s.Exits(t, 3, check...), "STALE")

	// The third attempt fails, and reverts what the first two have done.
	s.Breaks(t, "test", true)
	require.Contains(t, s.Exits(t, 1, "certbook", "resume", "--yes"), "all changes were rolled back")
	require.Empty(t, s.ChangedSince(t, before))
	require.NotContains(t, s.Exits(t, 3, check...), "STALE")
}
