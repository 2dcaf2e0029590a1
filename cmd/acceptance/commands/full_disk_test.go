//go:build full

package commands_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestFullRunDirectory has no space for the first line of the log: nothing must be run,
// and the report must not ask for manual attention.
func TestFullRunDirectory(t *testing.T) {
	dir := t.TempDir()
	runs, playbook := filepath.Join(dir, "runs"), filepath.Join(dir, "p.yaml")
	require.NoError(t, os.Mkdir(runs, 0o700))
	clitest.MountTmpfs(t, runs, "size=4k")
	require.NoError(t, os.WriteFile(filepath.Join(runs, "full"), make([]byte, 4096), 0o600))
	require.NoError(t, os.WriteFile(playbook, []byte(`version: 1
name: p
plays: [{name: one, hosts: all, steps: [{id: make, action: run-command, with: {argv: [touch, made]}}]}]
`), 0o600))
	code, stdout, stderr := clitest.Certbook(t, "run", playbook, "--root", dir, "--yes", "--run-dir", runs)
	require.Equal(t, 1, code)
	require.Contains(t, stderr, "no space left on device")
	require.Contains(t, stderr, "\nnext: check that "+runs+" is writable and has free space, or use another --run-dir\n")
	require.NotContains(t, stdout, "needs manual attention")
	require.NoFileExists(t, filepath.Join(dir, "made"))
}

// TestDiskFillsInTheMiddle fills the disk during a run. The report must have the changes
// that were made, nothing may be changed without a log, and the run can be resumed once
// there is space.
func TestDiskFillsInTheMiddle(t *testing.T) {
	dir := t.TempDir()
	runs, playbook := filepath.Join(dir, "runs"), filepath.Join(dir, "p.yaml")
	require.NoError(t, os.Mkdir(runs, 0o700))
	clitest.MountTmpfs(t, runs, "size=64k")
	require.NoError(t, os.WriteFile(playbook, []byte(`version: 1
name: p
plays:
- name: one
  hosts: all
  steps:
  - {id: first, action: run-command, with: {argv: [touch, first], creates: /first}}
  - {id: fill, action: run-command, with: {argv: [sh, -c, 'mkdir filled && cat /dev/zero >runs/full; true'], creates: /filled}}
  - {id: second, action: run-command, with: {argv: [touch, second], creates: /second}}
- name: two
  hosts: all
  steps:
  - {id: third, action: run-command, with: {argv: [touch, third], creates: /third}}
`), 0o600))
	code, stdout, stderr := clitest.Certbook(t, "run", playbook, "--root", dir, "--yes", "--run-dir", runs)
	require.Equal(t, 5, code)
	require.Contains(t, stdout, "localhost: partly changed\n")
	require.Contains(t, stderr, "\nnext: check that "+runs+" is writable and has free space, "+
		"or use another --run-dir\nnext: fix the problem, then finish the run: certbook resume ")
	require.NoFileExists(t, filepath.Join(dir, "second"))
	require.NoError(t, os.Remove(filepath.Join(runs, "full")))
	code, stdout, stderr = clitest.Certbook(t, "resume", "--run-dir", runs, "--yes")
	require.Zero(t, code, stderr)
	require.Regexp(t, `^run \S+: ok, 1 host in \d+s\n  ran +touch first, sh -c .*, touch second, touch third\n`, stdout, "of both attempts")
	require.NotContains(t, stderr, "touch first")
	require.FileExists(t, filepath.Join(dir, "second"))
	require.FileExists(t, filepath.Join(dir, "third"))
}

// TestPruneOnFullDisks prunes a host that has no byte left, with the run directory elsewhere, on that disk, or missing.
func TestPruneOnFullDisks(t *testing.T) {
	for _, c := range []struct{ isOnSameDisk, isMissing bool }{{false, false}, {true, false}, {true, true}} {
		root, runs := t.TempDir(), t.TempDir()
		clitest.MountTmpfs(t, root, "size=20m,mode=700")
		if c.isOnSameDisk {
			runs = filepath.Join(root, "runs")
		}
		backups := filepath.Join(root, "var/backups/certbook")
		playbook := filepath.Join(t.TempDir(), "backup.yaml")
		require.NoError(t, os.WriteFile(playbook, []byte(`{version: 1, name: backup, plays: [{name: one, hosts: all, steps: [
  {id: backup, action: backup-dir, with: {src: /data, dest: /var/backups/certbook}}]}]}`), 0o600))
		require.NoError(t, os.Mkdir(filepath.Join(root, "data"), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(root, "data/file"), make([]byte, 200<<10), 0o600))
		flags := []string{"--root", root, "--yes", "--run-dir", runs}
		for range 2 {
			code, _, stderr := clitest.Certbook(t, append([]string{"run", playbook}, flags...)...)
			require.Zero(t, code, stderr)
		}
		if c.isMissing {
			require.NoError(t, os.RemoveAll(runs))
		}
		require.Error(t, os.WriteFile(filepath.Join(root, "filler"), make([]byte, 20<<20), 0o600))

		code, _, stderr := clitest.Certbook(t, append([]string{"prune", "--set", "keep_backups=1"}, flags...)...)
		require.Zero(t, code, stderr)
		left, err := os.ReadDir(backups)
		require.NoError(t, err)
		require.Len(t, left, 1)
		code, stdout, _ := clitest.Certbook(t, "audit", "show", "--run-dir", runs)
		require.Zero(t, code)
		require.Contains(t, stdout, "prune")
	}
}

// TestNoInodesForBackups: the second master could not take its backup, so the first one must not be changed either.
func TestNoInodesForBackups(t *testing.T) {
	s := clitest.NewSandbox(t, 24*time.Hour, func(string) {})
	backups := filepath.Join(s.Dir, "m2/var/backups")
	require.NoError(t, os.MkdirAll(backups, 0o700))
	clitest.MountTmpfs(t, backups, "size=500m,nr_inodes=12")
	before := s.KubernetesFiles()
	require.Regexp(t, `/var/backups/certbook has only 11\s+inodes\s+free`, s.Ends(1, "run", "--yes"))
	require.Equal(t, before, s.KubernetesFiles())

	clitest.MountTmpfs(t, backups, "size=500m,nr_inodes=0") // Like btrfs, it counts no inodes.
	s.Ends(0, "run", "--yes")

	clitest.MountTmpfs(t, backups, "size=500m,nr_inodes=12")
	s.Ends(0, "run", "--yes") // Nothing is due, so no backup is needed.
}
