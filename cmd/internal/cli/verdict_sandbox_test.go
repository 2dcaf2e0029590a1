package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/certbook/sandbox"

	"github.com/stretchr/testify/require"
)

// These tests have the masters of the sandbox, whose components are processes.

// inSandbox is a sandbox.
type inSandbox struct {
	*testing.T
	dir, inventory, runs string
}

// newSandbox starts masters whose certificates last so long. prepare gets the root directory of each.
func newSandbox(t *testing.T, validFor time.Duration, prepare func(root string)) inSandbox {
	t.Helper()
	program, err := os.Executable()
	require.NoError(t, err)
	s := inSandbox{T: t, dir: filepath.Join(t.TempDir(), "sandbox"), runs: t.TempDir()}
	box, err := sandbox.New(s.dir, program, validFor)
	require.NoError(t, err)
	for _, host := range []string{"m1", "m2", "m3"} {
		require.NoError(t, os.RemoveAll(filepath.Join(s.dir, host, "root")), "it has a problem of its own")
		prepare(filepath.Join(s.dir, host))
	}
	startSandbox(t, box)
	s.inventory = box.Inventory()
	return s
}

// ends requires an exit code of a command for all masters, and returns its output.
func (s inSandbox) ends(want int, args ...string) string {
	s.Helper()
	if args[0] == "run" {
		args = append(args, "--run-dir", s.runs)
	}
	code, stdout, stderr := certbook(s.T, append(args, "-i", s.inventory)...)
	require.Equal(s, want, code)
	return stdout + stderr
}

// TestSwitchedOff has a cluster that was switched off until its certificates had expired.
func TestSwitchedOff(t *testing.T) {
	t.Parallel()
	s := newSandbox(t, -26*time.Hour, func(root string) { // the sandbox's kubectl would always answer
		nodetest.Put(t, root+"/usr/local/bin/kubectl", "#!/bin/sh\nopenssl x509 -noout -checkend 0 -in "+root+"/etc/kubernetes/pki/apiserver.crt >&2 &&\n"+
			"exec "+root+"/usr/bin/kubectl \"$@\"\n", 0o755)
	})
	plan := s.ends(0, "plan", "recover")
	require.Contains(t, plan, "The API on m1, m2, m3 is not healthy now.")
	require.NotContains(t, plan, "stays up")

	advice := ": certbook run recover -i " + s.inventory
	sent, notify := channel(t)
	for _, args := range [][]string{{"plan"}, {"run", "--yes"}, {"run", "--unattended", "--notify", notify}} {
		require.Contains(t, s.ends(1, args...), advice, "without the inventory it would be for this machine")
	}
	require.Contains(t, nodetest.Text(t, sent), advice)
	code, shown, _ := certbook(t, "status", "--run-dir", s.runs)
	require.Equal(t, 4, code)
	require.Contains(t, shown, "first expiry  26 hours ago")
	require.Contains(t, shown, advice)

	require.Contains(t, s.ends(0, "run", "--unattended", "--set", "auto_recover=true"), "renewed    33 certificates")
	for _, host := range []string{"m1", "m2", "m3"} {
		pki := filepath.Join(s.dir, host, "etc/kubernetes/pki/etcd")
		out, err := exec.CommandContext(t.Context(), "openssl", "verify", "-trusted", pki+"/ca.crt", pki+"/peer.crt").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	require.Contains(t, s.ends(0, "check"), "are valid and in use")
	code, shown, _ = certbook(t, "status", "--run-dir", s.runs)
	require.Zero(t, code)
	require.NotContains(t, shown, advice)
}
