//go:build full

package renewal_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestSharedBackupDirectory has masters that back up at the same moment, and a command that only the backups can undo.
func TestSharedBackupDirectory(t *testing.T) {
	t.Parallel()
	share := t.TempDir()
	s := clitest.NewSandbox(t, 9*nodetest.Day, func(root string) {
		nodetest.Put(t, filepath.Join(root, "srv/app/file"), filepath.Base(root), 0o600)
		require.NoError(t, os.Symlink(share, filepath.Join(root, "share")))
	})
	playbook := filepath.Join(t.TempDir(), "playbook.yaml")
	nodetest.Put(t, playbook, `version: 1
name: edit
plays:
  - name: edit
    hosts: masters
    serial: all
    steps:
      - {id: backup, action: backup-dir, with: {src: /srv/app, dest: /share}}
      - {id: edit, action: run-command, with: {argv: [sh, -c, "echo new >/srv/app/file"], undo: ["true"]}}
`, 0o600)

	summary := s.Ends(0, "run", playbook, "--yes")
	backups := regexp.MustCompile(`/share/((\w+-\w+)\S*/srv@app) on (m\d)`).FindAllStringSubmatch(summary, -1)
	require.Len(t, backups, 3, summary)
	for _, backup := range backups {
		require.Equal(t, backup[3], nodetest.Text(t, filepath.Join(share, backup[1], "file")))
	}

	s.Ends(0, "rollback", backups[0][2], "--yes", "--run-dir", s.Runs)
	for _, master := range []string{"m1", "m2", "m3"} {
		require.Equal(t, master, nodetest.Text(t, filepath.Join(s.Dir, master, "srv/app/file")))
	}
}

// TestHookDoesNotHideUnusableBackupDirectory has a file on m2 where the backups should go.
func TestHookDoesNotHideUnusableBackupDirectory(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 9*nodetest.Day, func(string) {})
	nodetest.Put(t, filepath.Join(s.Dir, "m2/var/backups/certbook"), "", 0o600)
	for place, exitCode := range map[string]int{
		"after_host":        1,
		"always_after_host": 1,
		"before_host":       0, // The hook may provide the directory, so the plan only warns.
	} {
		overlay := filepath.Join(t.TempDir(), "overlay.yaml")
		nodetest.Put(t, overlay, "{version: 1, name: note, insert: [{at: "+place+
			", steps: [{id: note, action: run-command, with: {argv: [echo], harmless: true}}]}]}", 0o600)
		const problem = `/var/backups/certbook\s+is\s+not\s+a\s+directory`
		require.Regexp(t, problem, s.Ends(exitCode, "plan", "-f", overlay), place)
		require.Regexp(t, problem, s.Ends(exitCode, "run", "--unattended", "--try", "-f", overlay), place)
	}
}
