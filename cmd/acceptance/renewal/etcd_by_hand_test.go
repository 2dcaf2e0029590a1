//go:build full

package renewal_test

import (
	"path/filepath"
	"regexp"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// rollBack undoes the first run that some output names. The gate would take the endpoints on the loopback address for a
// member that m1 has lost.
func (s splitSandbox) rollBack(output string) {
	s.Helper()
	run := regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(output)
	code, stdout, stderr := clitest.Certbook(s.T, "rollback", run, "--yes", "--set", "health_gate=false", "--run-dir", s.Runs)
	require.Contains(s, []int{0, 3}, code, stdout+stderr)
}

func TestRenewalByHandLeavesTheClientOfEtcdToItsPlaybook(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.leaveDays(20, "m1", "apiserver-etcd-client")

	renewal := s.ends(3, "run", "--yes", "--set", "force=true")
	require.Contains(t, renewal, "certbook run external-etcd")
	require.NotRegexp(t, "external CA|signed elsewhere", renewal)
	require.NoDirExists(t, filepath.Join(s.Dir, "requests"))
	require.True(t, clitest.OpenSSLAccepts(t, s.PKI("m1", "ca.crt"), s.PKI("m1", "apiserver.crt"), 350))
	s.rollBack(renewal)
	require.Contains(t, s.status(3), "certbook run external-etcd")

	plan := s.ends(0, "plan", "external-etcd")
	require.Contains(t, plan, "If a restart is needed, the API on that host is down for about 10 seconds. This takes about ")
	require.Regexp(t, `restart +kube-apiserver, if needed`, plan)
	require.NotRegexp(t, `\bstep \w`, plan)

	renewal = s.ends(0, "run", "external-etcd", "--yes")
	require.NotContains(t, renewal, "is left to")
	s.status(0)
	s.rollBack(renewal)
	require.Contains(t, s.status(3), "certbook run external-etcd")

	s.expire("m1", "apiserver-etcd-client")
	require.Contains(t, s.ends(3, "run", "--yes"), "has expired; renew it first with 'certbook run external-etcd")

	s.remove("m3", "etc/kubernetes/pki/etcd/ca.key") // Now its CA is an external one.
	s.remove("requests", "m1/*")
	require.Contains(t, s.ends(3, "run", "--yes"), "need an external CA")
}
