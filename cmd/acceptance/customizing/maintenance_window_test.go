//go:build full

package customizing_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

const windowExample = "../../../playbooks/examples/window/overlay.yaml"

// closedHours returns hours of a maintenance window that opens in about three days, in any time zone.
func closedHours() string {
	return fmt.Sprintf("[{days: [%s]}]", time.Now().AddDate(0, 0, 3).Format("Mon"))
}

// closedWindow returns the flags for the example of a maintenance window, with hours that keep it closed today.
func closedWindow(t *testing.T) []string {
	t.Helper()
	file := t.TempDir() + "/closed.yaml"
	nodetest.Put(t, file, "version: 1\nname: closed\nsteps: [{id: window, with: {freezes: null, open: "+closedHours()+"}}]\n", 0o600)
	return []string{"-f", windowExample, "-f", file}
}

// TestWindowDoesNotGuardAKubeconfigAlone shows the exception in docs/reference/overlays.md.
func TestWindowDoesNotGuardAKubeconfigAlone(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	run := []string{"certbook", "run", "--yes", "-i", s.Inventory, "--limit", "m1"}
	inClosedWindow := slices.Concat(run, closedWindow(t), []string{"--set", "kubeconfig_users=[ops]"})
	kubeconfig := s.Dir + "/m1/home/ops/.kube/config"

	require.Contains(t, s.Exits(t, 3, inClosedWindow...), "not now")
	require.NoFileExists(t, kubeconfig, "the renewal is held back as a whole")

	s.Exits(t, 0, run...)
	s.Exits(t, 0, inClosedWindow...)
	require.FileExists(t, kubeconfig)
}
