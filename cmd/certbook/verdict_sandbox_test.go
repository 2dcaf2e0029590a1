package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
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
	if testing.Short() {
		t.Skip("a renewal in a sandbox takes a while")
	}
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

// touch makes files newer than the processes that have read them.
func (s inSandbox) touch(host string, files ...string) {
	s.Helper()
	for _, file := range files {
		require.NoError(s, os.Chtimes(filepath.Join(s.dir, host, "etc/kubernetes", file), time.Time{}, time.Now()))
	}
}

// TestStaleProcesses has processes that are older than their files, among them kube-vip, which no
// overlay names.
func TestStaleProcesses(t *testing.T) {
	t.Parallel()
	s := newSandbox(t, sandbox.ValidFor, func(root string) { nodetest.Put(t, root+"/etc/kubernetes/manifests/kube-vip.yaml", kubeVIP, 0o644) })
	cure := func(advice string) string {
		t.Helper()
		code, stdout, stderr := certbook(t, append(pasted(t, advice), "--yes", "--run-dir", s.runs)...)
		require.Zero(t, code)
		require.Regexp(t, `^3 masters: all \d+ certificates are valid and in use; .*\n$`, s.ends(0, "check"))
		return stdout + stderr
	}

	s.touch("m1", "admin.conf", "controller-manager.conf", "scheduler.conf")
	said := s.ends(3, "check", "--limit", "m1")
	require.Regexp(t, `^m1: 11 certificates expire in 8 days .*; 3 processes still use old ones\n`, said, "stale ones are due, too")
	plan := s.ends(0, "plan")
	require.Regexp(t, `restart .*kube-vip`, plan)
	require.NotContains(t, plan, "Needs attention")
	require.Contains(t, cure(s.ends(3, "check")), "verified   15 processes")

	for _, host := range []string{"m1", "m2", "m3"} {
		s.touch(host, "admin.conf")
	}
	said = s.ends(3, "check")
	require.Regexp(t, `STALE .* on m1, m2, m3: kube-vip\n`, said)
	var order []string
	for _, m := range regexp.MustCompile(`(?m)^ +(m\d) +(gate +ok|restart +changed +kube-vip,)`).FindAllStringSubmatch(cure(said), -1) {
		order = append(order, m[1]+" "+m[2][:4])
	}
	require.Equal(t, []string{"m1 gate", "m1 rest", "m2 gate", "m2 rest", "m3 gate", "m3 rest"}, order)

	s.touch("m2", "pki/sa.key")
	said = s.ends(3, "check")
	require.Regexp(t, `STALE .* on m2: kube-apiserver, kube-controller-manager\n`, said)
	require.Regexp(t, `m2 +restart +changed +kube-apiserver, kube-controller-manager, in`, cure(said))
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

	advice := ": certbook run recover -i " + s.inventory + "\n"
	sent, notify := channel(t)
	for _, args := range [][]string{{"plan"}, {"run", "--yes"}, {"run", "--unattended", "--notify", notify}} {
		require.Contains(t, s.ends(1, args...), advice, "without the inventory it would be for this machine")
	}
	require.Contains(t, nodetest.Text(t, sent), advice[:len(advice)-1])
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
