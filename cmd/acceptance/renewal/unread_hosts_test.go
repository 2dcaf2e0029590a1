package renewal_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// status requires an exit code of 'certbook status', and returns what it says.
func (s splitSandbox) status(want int) string {
	s.Helper()
	code, stdout, stderr := clitest.Certbook(s.T, "status", "--run-dir", s.Runs)
	require.Equal(s, want, code, stdout+stderr)
	return stdout
}

// night requires an exit code of a timer, and returns its metrics.
func (s splitSandbox) night(want int, flags ...string) string {
	s.Helper()
	file := filepath.Join(s.TempDir(), "certbook.prom")
	s.ends(want, append([]string{"run", "--unattended", "--metrics", file}, flags...)...)
	metrics, err := os.ReadFile(file)
	require.NoError(s, err)
	return string(metrics)
}

const (
	fineMetrics = `(?m)^certbook_verdict\S* 0$`
	neverRead   = "cannot check gone, whose certificates have never been read"
)

func TestRunOfCheckSaysWhyItsOnlyWorkerCannotBeRead(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.setGroups(onlyMasters + ", workers: {hosts: [gone]}")
	require.Contains(t, s.ends(1, "run", "check", "--yes", "--limit", "gone"), "connection refused")
}

func TestWorkerThatWasNeverReadIsAFinding(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.setGroups(onlyMasters + ", workers: {hosts: [gone]}")
	check := s.ends(3, "check")
	require.Contains(t, check, neverRead)
	require.Contains(t, check, "--limit '!workers'")
	require.NotRegexp(t, fineMetrics, s.night(3))
	require.Contains(t, s.status(3), neverRead)
	require.Contains(t, s.ends(3, "repair", "--yes"), "--limit '!workers'")

	// Neither of these commands tries the worker.
	s.ends(0, "run", "--yes")
	s.ends(0, "check", "--limit", "m1")
	require.Contains(t, s.status(3), neverRead)

	s.ends(0, "check", "--limit", "!workers")
	s.status(0)
	s.night(3)
	require.Regexp(t, fineMetrics, s.night(0, "--limit", "!workers"))
	s.status(0)

	s.night(3)
	s.setGroups(onlyMasters)
	s.ends(0, "run", "--yes")
	s.status(0)
}

func TestAdviceForUnreadHostsKeepsTheMasters(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.setGroups(onlyMasters + ", workers: {hosts: [m1, gone]}, etcd: {hosts: [m2, m3]}")
	s.cutOff("m2")
	s.cutOff("m3")
	require.Contains(t, s.ends(3, "check"), "--limit '!etcd,!gone'")
	require.Contains(t, s.ends(3, "check", "--limit", "!etcd"), "--limit '!etcd,!gone'")
	s.ends(0, "check", "--limit", "!etcd,!gone")
	s.status(0)
}

func TestUnreadHostIsANoteUntilItIsDue(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.leaveDays(50, "m2", "etcd/peer")
	s.night(0)
	s.cutOff("m2")
	for range 2 {
		metrics := s.night(0)
		require.Regexp(t, fineMetrics, metrics)
		require.Regexp(t, `(?m)^certbook_host_checked\{host="m2"\S* 0$`, metrics)
	}
	require.NotContains(t, s.night(0, "--limit", "!etcd"), `host="m2"`) // A limit does not make the status forget the dates.
	require.Contains(t, s.ends(0, "check"), "etcd hosts, not checked: m2")
	require.Contains(t, s.ends(0, "check", "-o", "prometheus"), `certbook_host_checked{host="m2"`)
	s.status(0)

	const due = "cannot check m2, whose certificates are due"
	require.Contains(t, s.ends(3, "check", "--warn", "60d"), due)
	s.status(0) // It goes by the timer's threshold.
	s.night(3, "--set", "renew_before=60d")
	require.Contains(t, s.status(3), due)
	require.Regexp(t, fineMetrics, s.night(0, "--set", "renew_before=60d", "--limit", "!etcd"))
	s.status(0)
}

func TestLimitHidesAProblemOnlyIfItsHostCannotBeRead(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.leaveDays(20, "m2", "etcd/peer")
	s.ends(3, "check")
	s.ends(0, "check", "--limit", "!etcd")
	require.Contains(t, s.status(3), "etcd-peer")

	s.cutOff("m2")
	s.ends(3, "check")
	require.Regexp(t, fineMetrics, s.night(0, "--limit", "!etcd"))
	s.status(0)
}

func TestUnreadHostStopsNoRenewal(t *testing.T) {
	t.Parallel()
	for limit, code := range map[string]int{"all": 3, "!workers": 0} {
		s := splitSandbox{clitest.NewSandbox(t, 20*nodetest.Day, func(string) {})}
		s.setGroups("masters: {hosts: [m1, m2, m3]}, workers: {hosts: [gone]}")
		s.night(code, "--limit", limit)
		require.True(t, clitest.OpenSSLAccepts(t, s.PKI("m3", "ca.crt"), s.PKI("m3", "apiserver.crt"), 100))
		s.status(code)
	}
}

func TestSilentEndpointOfEtcdIsAFinding(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day, serveEtcd(t, 200*nodetest.Day, oneYear), closedEtcd)
	const silent = "etcd at 127.0.0.1:1 has shown no certificate"
	require.Contains(t, s.ends(3, "check"), silent)
	require.NotRegexp(t, fineMetrics, s.night(3, "--limit", "!etcd"), "a handshake needs no login")
	require.Contains(t, s.status(3), silent)
	require.Contains(t, s.ends(3, "repair", "--yes"), "start etcd at 127.0.0.1:1")
	require.Regexp(t, `restarted.*kube-apiserver`, s.ends(3, "run", "--yes", "--set", "force=true", "--set", "restart_all=true"))
}

func TestEndpointOfEtcdIsFoundThroughHostAliases(t *testing.T) {
	t.Parallel()
	endpoint := strings.Replace(serveEtcd(t, 20*nodetest.Day, oneYear), "127.0.0.1", "etcd-1.invalid", 1)
	s := newSplitSandbox(t, 300*nodetest.Day, endpoint)
	manifest := filepath.Join(s.Dir, "m1/etc/kubernetes/manifests/kube-apiserver.yaml")
	const aliases = "\nspec:\n  hostAliases: [{ip: 127.0.0.1, hostnames: [other.invalid, etcd-1.invalid]}]\n"
	nodetest.Put(t, manifest, strings.Replace(nodetest.Text(t, manifest), "\nspec:\n", aliases, 1), 0o644)
	require.Regexp(t, `etcd at 127.0.0.1:\d+ serves a certificate that expires`, s.ends(3, "check"))
}
