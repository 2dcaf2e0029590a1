//go:build full

package renewal_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// touch makes files newer than the processes that have read them.
func touch(s clitest.Sandbox, host string, files ...string) {
	s.Helper()
	for _, file := range files {
		require.NoError(s, os.Chtimes(filepath.Join(s.Dir, host, "etc/kubernetes", file), time.Time{}, time.Now()))
	}
}

// TestStaleProcesses has processes that are older than their files, among them kube-vip, which no
// overlay names.
func TestStaleProcesses(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, sandbox.ValidFor, func(root string) {
		nodetest.Put(t, root+"/etc/kubernetes/manifests/kube-vip.yaml", clitest.KubeVIP, 0o644)
	})
	cure := func(advice string) string {
		t.Helper()
		code, stdout, stderr := clitest.Certbook(t, append(pasted(t, advice), "--yes", "--run-dir", s.Runs)...)
		require.Zero(t, code)
		require.Regexp(t, `^3 masters: all \d+ certificates are valid and in use; .*\n$`, s.Ends(0, "check"))
		return stdout + stderr
	}

	touch(s, "m1", "admin.conf", "controller-manager.conf", "scheduler.conf")
	said := s.Ends(3, "check", "--limit", "m1")
	require.Regexp(t, `^m1: 11 certificates expire in 8 days .*; 3 processes still use old ones; other masters that need attention: m2, m3\n`, said, "stale ones are due, too")
	plan := s.Ends(0, "plan")
	require.Regexp(t, `restart .*kube-vip`, plan)
	require.NotContains(t, plan, "Needs attention")
	require.Contains(t, cure(s.Ends(3, "check")), "verified   15 processes")

	for _, host := range []string{"m1", "m2", "m3"} {
		touch(s, host, "admin.conf")
	}
	said = s.Ends(3, "check")
	require.Regexp(t, `STALE .* on m1, m2, m3: kube-vip\n`, said)
	var order []string
	for _, m := range regexp.MustCompile(`(?m)^ +(m\d) +(gate +ok|restart +changed +kube-vip,)`).FindAllStringSubmatch(cure(said), -1) {
		order = append(order, m[1]+" "+m[2][:4])
	}
	require.Equal(t, []string{"m1 gate", "m1 rest", "m2 gate", "m2 rest", "m3 gate", "m3 rest"}, order)

	touch(s, "m2", "pki/sa.key")
	said = s.Ends(3, "check")
	require.Regexp(t, `STALE .* on m2: kube-apiserver, kube-controller-manager\n`, said)
	require.Regexp(t, `m2 +restart +changed +kube-apiserver, kube-controller-manager, in`, cure(said))
}

// TestChangedAccountsKeyIsOnlyLoadedIfAMasterConfirmsIt excludes a master by name, so that no step reads its key.
func TestChangedAccountsKeyIsOnlyLoadedIfAMasterConfirmsIt(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, sandbox.ValidFor, func(string) {})
	touch(s, "m2", "pki/sa.key")
	require.Regexp(t, `restart .*kube-apiserver`, s.Ends(0, "plan", "--limit", "!m1"), "m3 has loaded the same key")

	touch(s, "m3", "pki/sa.key")
	require.Contains(t, s.Ends(1, "run", "--yes", "--limit", "!m1"), "the masters that the run leaves out may not trust the new key")
	require.Regexp(t, `restart .*kube-apiserver`, s.Ends(0, "plan"))
}
