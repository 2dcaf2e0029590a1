//go:build full

package rollbacks

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// editedOnMaster has what the second writer edits at once.
var editedOnMaster = [][]string{
	{"/var/lib/kubelet/pki/kubelet.crt", "/var/lib/kubelet/pki/kubelet.key"},
	{"/etc/kubernetes/scheduler.conf"},
	{"/root/.kube/config"},
}

// newRenewal returns a scene in which the built-in playbook renews a master of the sandbox. It pauses in a hook.
func newRenewal(t *testing.T, certbook string, seed int) *scene {
	sandbox := startSandbox(t, certbook)
	s := newEmptyScene(t, certbook, seed, sandbox+"/m1")
	s.isRenewal, s.sandbox = true, sandbox
	s.watched = []string{"/etc/kubernetes", "/var/lib/kubelet/pki", "/root"}
	s.flags = []string{"-i", sandbox + "/inventory.yaml", "--limit", "m1"}
	s.playbook = []string{"renew", "-f", "hooks.yaml"}
	pause, err := filepath.Abs("testdata/pause.sh")
	require.NoError(t, err)
	s.write("/controller/hooks.yaml", fmt.Sprintf(`version: 1
name: hooks
insert:
- at: after_host
  steps:
  - id: hook
    action: run-command
    on: controller
    with: {argv: [sh, -c, 'CERTBOOK_ROOT=$0 sh "$1" between; test ! -e "$0"/srv/control/fail', %q, %q], read_only: true}
`, s.root, pause))
	for _, key := range []string{"/var/lib/kubelet/pki/kubelet.key", "/etc/kubernetes/pki/apiserver.key"} {
		s.drawAttributes(s.root+key, "u:4321:r")
	}
	require.NoError(t, os.MkdirAll(s.root+"/root/.kube", 0o700))
	s.write("/root/.kube/config", s.snapshot().entries["/etc/kubernetes/admin.conf"].Content)
	s.judge = newJudge(s.snapshot())
	s.uninterrupted = func() snapshot { return s.judge.atFirstPause } // No file changes after the hook.
	return s
}

// startSandbox starts the sandbox of the program, and returns its directory.
func startSandbox(t *testing.T, certbook string) string {
	dir := t.TempDir()
	log, err := os.Create(dir + "/log")
	require.NoError(t, err)
	defer log.Close()
	demo := exec.CommandContext(t.Context(), certbook, "demo", "--try", "--keep", dir+"/sandbox")
	demo.Stdout, demo.Stderr = log, log
	demo.Cancel = func() error { return demo.Process.Signal(syscall.SIGTERM) }
	require.NoError(t, demo.Start())
	t.Cleanup(func() { _ = demo.Wait() }) // The signal has ended it.
	require.Eventually(t, func() bool {
		said, err := os.ReadFile(log.Name())
		return err == nil && strings.Contains(string(said), "Ctrl-C")
	}, 5*time.Minute, 100*time.Millisecond, "the sandbox does not start")
	return dir + "/sandbox"
}

// editMaster adds a comment to renewed files, or puts their old versions back.
func (s *scene) editMaster() {
	if s.resumes || len(s.judge.byWriter) > 0 {
		return
	}
	for _, name := range pick(s.rand, editedOnMaster) {
		text := s.judge.first.entries[name].Content
		if s.hasConflicts {
			text = s.judge.latest.entries[name].Content + "# " + s.text(writersMark) + "\n"
		}
		s.write(name, text)
		s.t.Logf("the second writer edits %s", name)
	}
	s.judge.sawWriter(s.snapshot())
}
