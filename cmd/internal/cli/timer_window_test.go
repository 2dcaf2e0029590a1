package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/engine/timer"
	"certbook/playbooks/launch"

	"github.com/stretchr/testify/require"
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
