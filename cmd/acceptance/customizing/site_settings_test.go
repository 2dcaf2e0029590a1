//go:build full

package customizing_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestSiteSettingsOnTheSandbox has certificates with eight days left.
func TestSiteSettingsOnTheSandbox(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 8*24*time.Hour, func(string) {})
	overlay := func(text string) string {
		file := filepath.Join(t.TempDir(), "site.yaml")
		require.NoError(t, os.WriteFile(file, []byte("version: 1\n"+text), 0o600))
		return file
	}

	// check takes its threshold from the documents, unless --warn is given.
	late := overlay("vars: {renew_before: 5d}")
	s.Ends(0, "check", "-f", late)
	s.Ends(3, "check", "-f", late, "--warn", "30d")

	// An argument of a step counts although nothing is due, and gets its backup.
	forced := overlay("vars: {renew_before: 5d}\nsteps: [{id: renew, with: {force: true}}]")
	require.Regexp(t, `back up +/etc/kubernetes.*\n +renew +apiserver`, s.Ends(0, "plan", "-f", forced, "--limit", "m1"))

	// A timer fails, and its message is critical, if it is still postponed in the last days.
	held := overlay("insert: [{at: before_run, steps: [{id: ask, action: confirm, with: {message: Go, unattended: postpone}}]}]")
	sent, notify := clitest.NotifyChannel(t)
	const overdue = "certificates in use on m1, m2, m3 have less than 10d left"
	require.Contains(t, s.Ends(1, "run", "--unattended", "--try", "-f", held), overdue)
	for range 2 {
		require.Contains(t, s.Ends(4, "run", "--unattended", "-f", held, "--notify", notify), "work was postponed, and "+overdue)
	}
	require.Contains(t, nodetest.Text(t, sent), `"critical"`)
}
