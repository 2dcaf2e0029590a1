package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/node/nodetest"
	"certbook/engine/timer"
	"certbook/playbooks/launch"
)

// TestTrialJudgesTheInstalledTimer reads units as install-timer writes them.
func TestTrialJudgesTheInstalledTimer(t *testing.T) {
	dir := t.TempDir()
	overlay := filepath.Join(dir, "50% of a window.yaml")
	const window = `{version: 1, insert: [{at: before_run, steps: [{id: hours, action: maintenance-window,
  with: {zone: Europe/Berlin, open: [{days: [fri], from: "22:00", to: "04:00"}]}}]}]}`
	require.NoError(t, os.WriteFile(overlay, []byte(window), 0o600))
	var docs documents
	docs.Overlays = []string{overlay}
	job, err := launch.New(launch.Options{Documents: docs.Documents}).Load(t.Context(), "renew")
	require.NoError(t, err)
	plan, err := job.Compile()
	require.NoError(t, err)
	var windows timerWindows
	windows.add(plan)

	try := func(command ...string) (string, error) {
		unit := timer.Timer{Name: "certbook", Dir: dir, Calendar: "03:00 UTC", Delay: "2h", Command: command}
		for file, text := range unit.Units() {
			require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		}
		var notices strings.Builder
		err := windows.checkInstalled(&notices, dir, docs, "renew")
		return notices.String(), err
	}
	notices, err := try("/bin/certbook", "run", "--unattended", "renew")
	require.NoError(t, err)
	require.Contains(t, notices, "no timer of this machine runs this command")

	same := []string{"/bin/certbook", "run", "--unattended", "--overlay=" + overlay, "renew"}
	_, err = try(same...)
	require.ErrorContains(t, err, "never starts inside the maintenance window")

	require.NoError(t, os.Mkdir(filepath.Join(dir, "certbook.timer.d"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "certbook.timer.d", "override.conf"), []byte("[Timer]\nOnCalendar=\nOnCalendar=Fri 22:00 UTC\n"), 0o600))
	notices, err = try(same...)
	require.NoError(t, err)
	require.Empty(t, notices)
}

// TestSiteSettingsOnTheSandbox has certificates with eight days left.
func TestSiteSettingsOnTheSandbox(t *testing.T) {
	t.Parallel()
	s := newSandbox(t, 8*24*time.Hour, func(string) {})
	overlay := func(text string) string {
		file := filepath.Join(t.TempDir(), "site.yaml")
		require.NoError(t, os.WriteFile(file, []byte("version: 1\n"+text), 0o600))
		return file
	}

	// check takes its threshold from the documents, unless --warn is given.
	late := overlay("vars: {renew_before: 5d}")
	s.ends(0, "check", "-f", late)
	s.ends(3, "check", "-f", late, "--warn", "30d")

	// A timer fails, and its message is critical, if it is still postponed in the last days.
	held := overlay("insert: [{at: before_run, steps: [{id: ask, action: confirm, with: {message: Go, unattended: postpone}}]}]")
	sent, notify := channel(t)
	const overdue = "the renewal was postponed, although certificates have less than"
	require.Contains(t, s.ends(1, "run", "--unattended", "--try", "-f", held), overdue)
	for range 2 { // The second run has nothing new to send.
		require.Contains(t, s.ends(4, "run", "--unattended", "-f", held, "--notify", notify), overdue)
	}
	require.Contains(t, nodetest.Text(t, sent), `"critical"`)
}
