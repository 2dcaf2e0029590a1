//go:build full

package renewal_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// ownPlaybook is a sandbox with a playbook that does not touch Kubernetes.
type ownPlaybook struct{ clitest.Sandbox }

func newOwnPlaybook(t *testing.T, play string) ownPlaybook {
	t.Helper()
	s := ownPlaybook{clitest.NewSandbox(t, 300*nodetest.Day, func(string) {})}
	s.put("own.yaml", "version: 1\nname: own\nplays: [{name: own, "+play+"}]\n")
	return s
}

func (s ownPlaybook) at(name string) string { return filepath.Join(s.Dir, name) }

func (s ownPlaybook) put(name, text string) { nodetest.Put(s.T, s.at(name), text, 0o600) }

// ends requires an exit code of a command, and returns the ID of its run and its output.
func (s ownPlaybook) ends(code int, args ...string) (id, output string) {
	s.Helper()
	output = s.Ends(code, append(args, "--yes", "--run-dir", s.Runs)...)
	return regexp.MustCompile(`(?m)^run (\S+):`).FindStringSubmatch(output)[1], output
}

func TestRollbackChecksAllHostsFirst(t *testing.T) {
	t.Parallel()
	s := newOwnPlaybook(t,
		"hosts: masters, steps: [{id: note, action: write-file, with: {dest: /srv/note, text: new}}]")
	run, _ := s.ends(0, "run", s.at("own.yaml"))
	s.put("m3/srv/note", "theirs")
	s.ends(1, "rollback", run)
	require.FileExists(t, s.at("m1/srv/note"))

	rollback, _ := s.ends(0, "rollback", run, "--force")
	_, output := s.ends(0, "rollback", rollback)
	require.Equal(t, "theirs", nodetest.Text(t, s.at("m3/srv/note")))
	require.NotRegexp(t, "(cluster_lock|kubelet) +(ok|changed)", output, "the first run has not touched Kubernetes")
}

// TestResumeKeepsAFinishedStep has somebody put back one of two files, so that the step looks as if it was cut off.
func TestResumeKeepsAFinishedStep(t *testing.T) {
	t.Parallel()
	s := newOwnPlaybook(t, "hosts: m1, on_failure: stop, steps: ["+
		"{id: restore, action: restore-dir, with: {src: /srv/new, dest: /srv/old}}, "+
		"{id: late, action: copy-file, with: {src: /srv/late, dest: /srv/copy}}]")
	for _, name := range []string{"old/a", "old/b", "new/a", "new/b"} {
		s.put("m1/srv/"+name, name)
	}
	run, _ := s.ends(5, "run", s.at("own.yaml"))
	s.put("m1/srv/old/b", "old/b")
	s.put("m1/srv/late", "")
	resumed, _ := s.ends(0, "resume", run)
	require.Equal(t, "new/a", nodetest.Text(t, s.at("m1/srv/old/a")))

	note := s.at("m1/var/lib/certbook/replaced/" + resumed + "/.certbook-resumes")
	require.Equal(t, run+"\n", nodetest.Text(t, note), "later runs must keep both attempts together")
}

func TestAPrunedVersionOfAFetchedFileIsARemoval(t *testing.T) {
	t.Parallel()
	dest := filepath.Join(t.TempDir(), "got")
	nodetest.Put(t, dest, "mine", 0o600)
	s := newOwnPlaybook(t,
		"hosts: m1, steps: [{id: f, action: copy-file, with: {src: /srv/a, to: controller, dest: "+dest+"}}]")
	s.put("own.yaml", nodetest.Text(t, s.at("own.yaml"))+"vars: {keep_backups: 1}\n")
	for i := range 2 {
		s.put("m1/srv/a", strconv.Itoa(i))
		s.ends(0, "run", s.at("own.yaml"))
	}
	s.put("m1/srv/a", "last")
	require.Regexp(t, `remove +\S+/replaced/1/got`, s.Ends(0, "plan", s.at("own.yaml"), "--run-dir", s.Runs))
	_, output := s.ends(0, "run", s.at("own.yaml"))
	require.Regexp(t, `removed +\S+/replaced/1/got`, output)
}

func TestOnlyARenewalRemovesTheLastRenewal(t *testing.T) {
	t.Parallel()
	s := newOwnPlaybook(t, "hosts: m1, steps: ["+
		"{id: backup, action: backup-dir, with: {src: /etc/kubernetes, dest: /var/backups/certbook, keep: 1}}, "+
		"{id: note, action: write-file, with: {dest: /srv/note, text: new}}]")
	renew := []string{"run", "--limit", "m1", "--set", "force=true"}
	renewal, _ := s.ends(0, renew...)
	dirs := []string{s.at("m1/var/backups/certbook/" + renewal), s.at("m1/var/lib/certbook/replaced/" + renewal)}
	for _, dir := range dirs {
		require.NoError(t, os.Chtimes(dir+"/.certbook-backup", time.Time{}, time.Now().AddDate(-1, 0, 0)))
	}
	s.ends(0, "run", s.at("own.yaml"))
	for _, dir := range dirs {
		require.DirExists(t, dir)
	}
	s.ends(0, renew...)
	for _, dir := range dirs {
		require.NoDirExists(t, dir)
	}
}

// TestAPartialRollbackIsReportedTruly uses a command with read_only as the second writer, because no watch sees that.
func TestAPartialRollbackIsReportedTruly(t *testing.T) {
	t.Parallel()
	s := newOwnPlaybook(t, "hosts: m1, steps: ["+
		"{id: renew, action: renew-certs, with: {force: true}}, "+
		"{id: edit, action: run-command, with: {read_only: true, argv: "+
		"[sh, -c, 'cd $CERTBOOK_ROOT || cd /; echo >>etc/kubernetes/pki/apiserver.crt; false']}}]")
	run, output := s.ends(5, "run", s.at("own.yaml"))
	require.Regexp(t, "renewed +apiserver, valid", output)
	_, replayed, _ := clitest.Certbook(t, "report", run, "-o", "markdown", "--run-dir", s.Runs)
	require.Regexp(t, "renewed.{1,8}apiserver, valid", replayed)

	_, checked, _ := clitest.Certbook(t, "check", "-i", s.Inventory, "-o", "json")
	require.Contains(t, checked, "scheduler.conf")
	require.NotContains(t, checked, "still uses the old one", "the scheduler was never restarted")
}
