package cli

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/history"

	"github.com/stretchr/testify/require"
)

// cutShort is a certbook with two more arguments in front, such as "kill" and "step-started m1/renew". Right
// before that event it kills itself, or with "stop" acts as after Ctrl-C.
func cutShort() {
	how, at := os.Args[1], os.Args[2]
	os.Exit(run(os.Args[3:], streams{in: os.Stdin, out: os.Stdout, err: os.Stderr, alter: func(r *engine.Runner) {
		emit, stop := r.Emit, make(chan struct{})
		r.Stop, r.Emit = stop, func(e engine.Event) error {
			if place(e) == at && how == "stop" {
				close(stop)
			} else if place(e) == at {
				_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
				select {}
			}
			return emit(e)
		}
	}}))
}

func place(e engine.Event) string { return fmt.Sprintf("%s %s/%s", e.Kind, e.Host, e.Step) }

func (s customized) runs() history.Dir { return history.Dir(filepath.Join(s.dir, "operations")) }

// exits runs a program, which must have this exit code, and returns its output.
func (s customized) exits(t *testing.T, code int, argv ...string) string {
	t.Helper()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(slices.Clone(s.env), "CERTBOOK_RUN_DIR="+string(s.runs()))
	out, _ := cmd.CombinedOutput() // the exit code says it
	require.Equal(t, code, cmd.ProcessState.ExitCode(), "%s\n%s", cmd, out)
	return string(out)
}

// files returns the content of the files that renewals change.
func (s customized) files(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, dir := range []string{"m1/etc", "m1/root", "m1/var/lib/kubelet/pki", "other/etc", "other/root", "secret"} {
		require.NoError(t, filepath.WalkDir(filepath.Join(s.dir, dir), func(file string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() { // not every test has all of them
				all[file] = nodetest.Text(t, file)
			}
			return nil
		}))
	}
	return all
}

// changedSince returns the names of the files that differ.
func (s customized) changedSince(t *testing.T, before map[string]string) []string {
	t.Helper()
	now := s.files(t)
	names := slices.AppendSeq(slices.Collect(maps.Keys(now)), maps.Keys(before))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return now[name] == before[name] })
}

// TestOwnStepsAreResumed interrupts a playbook that only restarts what it has renewed, between the two.
func TestOwnStepsAreResumed(t *testing.T) {
	t.Parallel()
	s := newCustomized(t)
	book, before := s.dir+"/own.yaml", s.files(t)
	nodetest.Put(t, book, `version: 1
name: own
plays:
  - name: renew
    hosts: m1
    steps:
      - {id: expiry, action: check-expiry}
      - {id: renew, action: renew-certs, when: steps.expiry.due > 0}
      - {id: pods, action: restart-container, when: steps.renew.changed}
      - {id: test, action: run-command, with: {argv: [test, "!", -e, `+s.dir+`/no-test], read_only: true}}
`, 0o600)
	check := []string{"certbook", "check", "-i", s.inventory, "--limit", "m1"}
	s.exits(t, 130, "certbook-cut", "stop", "step-changed m1/renew", "run", book, "-i", s.inventory, "--yes")
	require.Contains(t, s.exits(t, 3, check...), "STALE")
	s.exits(t, -1, "certbook-cut", "kill", "step-started m1/test", "resume", "--yes")
	require.NotContains(t, s.exits(t, 3, check...), "STALE")

	// The third attempt fails, and reverts what the first two have done.
	s.breaks(t, "test", true)
	require.Contains(t, s.exits(t, 1, "certbook", "resume", "--yes"), "all changes were rolled back")
	require.Empty(t, s.changedSince(t, before))
	require.NotContains(t, s.exits(t, 3, check...), "STALE")
}
