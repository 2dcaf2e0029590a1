//go:build full

package renewal_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestAlone runs certbook without arguments on a master with a real kubeadm, as root and as an
// ordinary user.
func TestAlone(t *testing.T) {
	t.Parallel()
	tree := clitest.DueMaster(t, "1.34.3")
	s := clitest.ServeSSH(t, tree)
	program, err := exec.LookPath("certbook") // TestMain has put it into PATH
	require.NoError(t, err)
	clitest.CopyFile(t, program, filepath.Join(s.Dir, "certbook"))
	// The result must not depend on whether this machine has a tool for a container runtime.
	require.NoError(t, os.WriteFile(tree.Path("/usr/local/bin/crictl"), []byte("#!/bin/sh\necho 'connection refused' >&2\nexit 1\n"), 0o755))
	before := clitest.Snapshot(t, tree)
	try := func(user string, args ...string) (engine.Output, error) {
		opt := s.Options()
		opt.User = user
		h, err := host.Dial(t.Context(), opt)
		require.NoError(t, err)
		defer h.Close()
		return h.Exec(t.Context(), engine.Command{Argv: append([]string{s.Dir + "/certbook"}, args...)})
	}
	run := func(user string) string {
		out, err := try(user)
		require.NoError(t, err)
		require.Empty(t, string(out.Stderr))
		t.Logf("%s", out.Stdout)
		return string(out.Stdout)
	}
	text := run("root")
	require.Regexp(t, `^This machine is a master with Kubernetes v1.34.3 and kubeadm v1.34.3\.
\S+: \d+ certificates expire .*in 9 days \(.*\); .* could not be checked\.

next: certbook plan   # shows what a renewal would change
$`, text)
	user := hosttest.SudoUser(t, "")
	text = run(user)
	require.Contains(t, text, " in 9 days (")
	require.Regexp(t, `\nsudo is needed to read \d+ more certificates, and to see whether they are in use\.\n\nnext: sudo certbook `, text)

	// The other commands need the keys, and say only that.
	runs := filepath.Join(s.Dir, "runs")
	require.NoError(t, os.Mkdir(runs, 0o700))
	require.NoError(t, exec.Command("chown", user, runs).Run())
	own := filepath.Join(s.Dir, "own.yaml")
	require.NoError(t, os.WriteFile(own, []byte("version: 1\nname: own\nplays: [{name: one, hosts: all, steps: [{id: expiry, action: check-expiry}]}]\n"), 0o644))
	for _, args := range [][]string{{"check"}, {"plan", "--run-dir", runs}, {"run", "--yes", "--run-dir", runs}, {"plan", own, "--run-dir", runs}} {
		out, err := try(user, args...)
		require.Error(t, err)
		t.Logf("%s: %s%s", args, out.Stdout, out.Stderr)
		require.Contains(t, string(out.Stdout)+string(out.Stderr), "reading the keys needs root; run the same command with sudo")
		require.NotRegexp(t, "does not match|passphrase|container runtime|Warnings|unreachable", string(out.Stdout)+string(out.Stderr))
	}
	require.Equal(t, before, clitest.Snapshot(t, tree), "it changes nothing")
}
