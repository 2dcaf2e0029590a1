//go:build full

package renewal_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/node/nodetest"
)

// TestFramesOfLongCommands watches the progress of each command that works on a cluster, and what a repair says it will do.
func TestFramesOfLongCommands(t *testing.T) {
	e := newEmergency(t)
	var seen []string
	run := func(code int, args ...string) string {
		t.Helper()
		s := e.onTerminal(args...)
		require.Equal(t, code, s.ends(), strings.Join(s.lines(), "\n"))
		seen = append(seen, s.requireFrames()...)
		return s.prose()
	}
	const inventory = "--inventory=inventory.yaml"
	run(4, "check", inventory)
	run(0, "plan", "recover", inventory)
	require.Contains(t, run(0, "repair", inventory, "--yes"), "next renewal is due on")

	require.NoError(t, os.Remove(filepath.Join(e.dir, "m2/etc/kubernetes/pki/front-proxy-client.key")))
	day := func(days int) string { return time.Now().UTC().AddDate(0, 0, days).Format(time.DateOnly) }
	nodetest.Put(t, filepath.Join(e.dir, "freeze.yaml"), fmt.Sprintf(`version: 1
name: site
insert:
  - at: before_run
    steps: [{id: window, action: maintenance-window, with: {zone: UTC, freezes: [{from: %s, to: %s, reason: audit}]}}]
`, day(-1), day(2)), 0o600)
	frozen := []string{"repair", inventory, "-f", "freeze.yaml"}
	require.Contains(t, run(3, append(frozen, "--dry-run")...), "It will be postponed: change freeze (audit); the maintenance window opens next on")
	mended := run(0, append(frozen, "--yes", "--set", "ignore_window=true")...)
	require.Contains(t, mended, "It changes m2, and restarts")
	require.NotContains(t, mended, "postponed")

	renewed := run(0, "run", inventory, "--yes", "--limit", "m1", "--set", "force=true", "--set", "names=[front-proxy-client]")
	run(0, "rollback", regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(renewed), "--yes")
	require.Subset(t, seen, []string{"check", "recover", "renew"})
}

// TestRepairKeepsRequestsOfWorkersWithItsRuns has a worker whose certificate has expired. The sandbox cannot start its kubelet.
func TestRepairKeepsRequestsOfWorkersWithItsRuns(t *testing.T) {
	e := newEmergency(t)
	e.addWorker()
	s := e.onTerminal("repair", "-i", "inventory.yaml", "--yes")
	s.ends()
	require.FileExists(t, filepath.Join(e.dir, "runs/requests/w1/kubelet-client.crt"), strings.Join(s.lines(), "\n"))
	require.NoDirExists(t, filepath.Join(e.dir, "certbook-requests"))
}
