//go:build compat

package compat

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// releaseRuns lets the release run some steps on a host in the directory m1, and returns the ID of the run.
func (u *upgrade) releaseRuns(steps string) string {
	u.Helper()
	u.write("inventory.yaml",
		"version: 1\nhosts:\n  m1: {connection: local, root: "+u.path("m1")+"}\ngroups: {masters: {hosts: [m1]}}\n")
	u.write("site.yaml", "version: 1\nname: site\nplays:\n- name: site\n  hosts: masters\n  steps:"+steps)
	var result struct{ Run string }
	require.NoError(u,
		json.Unmarshal([]byte(u.want(0, u.old, "run site.yaml -i inventory.yaml --yes -o json").stdout), &result))
	return result.Run
}

// tree describes all entries below a directory, with their attributes and content.
func (u *upgrade) tree(dir string) string {
	u.Helper()
	text, err := tool(u.path(dir), "sh", "-c",
		`find . -printf '%p %y %m %U:%G %n %l\n' -type f -exec sha256sum {} + | sort`)
	require.NoError(u, err)
	return text
}

// TestRollbackRecord rolls back what only the record on the host knows: modes, links, new directories, and the changes
// of a command.
func TestRollbackRecord(t *testing.T) {
	eachReleaseSince(t, "0.9.0", func(u *upgrade) {
		for _, name := range []string{"written", "edited", "removed"} {
			u.write("m1/etc/site/"+name, name)
		}
		require.NoError(u, os.Symlink("written", u.path("m1/etc/site/link")))
		require.NoError(u, os.Link(u.path("m1/etc/site/removed"), u.path("m1/etc/site/twin")))
		before := u.tree("m1/etc")
		run := u.releaseRuns(`
  - {id: backup, action: backup-dir, with: {src: /etc/site, dest: /var/backups/site}}
  - {id: write, action: write-file, with: {dest: /etc/site/written, text: new, mode: "0644"}}
  - {id: create, action: write-file, with: {dest: /etc/new/deep/file, text: new}}
  - id: command
    action: run-command
    with:
      argv: [sh, -ec, "cd ` + u.path("m1/etc/site") + `; echo more >>edited; rm removed; ln -sf edited link; touch added"]
      harmless: true
`)
		require.FileExists(u, u.path("m1/etc/site/added"))
		u.write("m1/etc/site/later", "by somebody else")

		u.want(0, u.now, "rollback --yes "+run)
		require.Equal(u, "by somebody else", u.take("m1/etc/site/later"))
		require.Equal(u, before, u.tree("m1/etc"))
	})
}

// TestOldVersionsOfFetchedFiles restores a file on the controller that the release has replaced, and removes a new one.
func TestOldVersionsOfFetchedFiles(t *testing.T) {
	eachReleaseSince(t, "0.9.0", func(u *upgrade) {
		u.write("m1/etc/motd", "from the host")
		u.write("fetched/motd", "from last year")
		before := u.tree("fetched")
		run := u.releaseRuns(`
  - {id: replace, action: copy-file, with: {src: /etc/motd, dest: fetched/motd, to: controller, mode: "0644"}}
  - {id: create, action: copy-file, with: {src: /etc/motd, dest: fetched/new, to: controller}}
`)
		require.Equal(u, "from the host", read(u, u.path("fetched/motd")))

		u.want(0, u.now, "rollback --yes "+run)
		require.Equal(u, before, u.tree("fetched"))
	})
}

// TestRecordOfFilesThatAreLeftOut rolls back a command that has renamed one key and overwritten another. The backup has
// neither, so only the release's record tells of them.
func TestRecordOfFilesThatAreLeftOut(t *testing.T) {
	eachReleaseSince(t, "0.10.0", func(u *upgrade) {
		u.write("m1/etc/site/ca.key", "the CA key")
		u.write("m1/etc/site/sa.key", "the other key")
		run := u.releaseRuns(`
  - {id: backup, action: backup-dir, with: {src: /etc/site, dest: /var/backups/site, leave_out: [ca.key, sa.key]}}
  - id: command
    action: run-command
    with:
      argv: [sh, -ec, "cd ` + u.path("m1/etc/site") + `; mv ca.key ca.old; cp sa.key sa.old; echo new >sa.key"]
      harmless: true
`)
		require.Contains(u, u.want(3, u.now, "rollback --yes "+run).stdout, "/etc/site/ca.key (it is gone)")
		require.Equal(u, "the CA key", read(u, u.path("m1/etc/site/ca.old")))
		require.Equal(u, "the other key", read(u, u.path("m1/etc/site/sa.old")))
	})
}
