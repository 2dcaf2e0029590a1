//go:build full

package renewal_test

import (
	"crypto"
	"crypto/tls"
	"os"
	"testing"
	"time"

	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func TestAdviceOnHardeningChangesNoExitCode(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 10*nodetest.Day, func(root string) {
		pki := root + "/etc/kubernetes/pki/"
		pair, err := tls.LoadX509KeyPair(pki+"ca.crt", pki+"ca.key")
		require.NoError(t, err)
		issue := func(file, user, group string, daysLeft int) {
			leaf := kubetest.Leaf(t, user, group)
			leaf.NotBefore, leaf.NotAfter = time.Now().AddDate(-1, 0, daysLeft), time.Now().AddDate(0, 0, daysLeft)
			issued := kubetest.Issue(t, kubetest.Signer{Cert: pair.Leaf, Key: pair.PrivateKey.(crypto.Signer)}, leaf)
			nodetest.Put(t, pki+file+".crt", string(issued.PEM()), 0o644)
			nodetest.Put(t, pki+file+".key", string(issued.KeyPEM(t)), 0o600)
		}
		issue("developer", "developer", "dev", -135)
		issue("apiserver-kubelet-client", "kube-apiserver-kubelet-client", "system:masters", 200)
	})
	requireWarnings := func(said string) {
		t.Helper()
		require.Contains(t, said, "developer.crt expired on")
		require.Contains(t, said, "has the group system:masters")
		require.NotContains(t, said, "Needs attention")
	}
	requireWarnings(s.Ends(0, "run", "--yes"))
	requireWarnings(s.Ends(0, "check"))
	requireWarnings(s.Ends(0, "check", "-o", "json"))
	requireWarnings(s.Ends(0, "repair", "--yes", "--run-dir", s.Runs))
	require.NotContains(t, s.Ends(0, "check", "-o", "prometheus"), "developer")

	sent, channels := clitest.NotifyChannel(t)
	require.Empty(t, s.Ends(0, "run", "--unattended", "--notify", channels))
	require.NoFileExists(t, sent)
	code, status, _ := clitest.Certbook(t, "status", "--run-dir", s.Runs)
	require.Zero(t, code, status)
	requireWarnings(status)
}

// TestFirstAnniversaryNamesTheWorkers uses the kubelet of m3 as that of a worker.
func TestFirstAnniversaryNamesTheWorkers(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 10*nodetest.Day, func(string) {})
	plan := s.Ends(0, "plan", "--masters", "m1,m2", "--workers", "m3")
	require.Regexp(t, `does not renew: m3\n +certbook run kubelets -i \S+ --masters m1,m2 --workers m3`, plan)
	require.NotContains(t, s.Ends(0, "plan"), "workers")
	require.NotContains(t, s.Ends(0, "plan", "--masters", "m1,m2", "--workers", "m3", "--set", "include_workers=true"), "does not renew")

	said := s.Ends(0, "run", "--yes", "--masters", "m1,m2", "--workers", "m3")
	require.Contains(t, said, "the workers may be due now")
	require.Regexp(t, `did not check: m3\n +certbook run kubelets -i \S+ --masters m1,m2 --workers m3`, said)
}

func TestOneWarningNamesTheLostFiles(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 200*nodetest.Day, func(string) {})
	for _, file := range []string{"front-proxy-client.crt", "etcd/healthcheck-client.crt"} {
		require.NoError(t, os.Remove(s.PKI("m1", file)))
	}
	require.Contains(t, s.Ends(0, "plan"), "usual server: pki/front-proxy-client.crt, pki/etcd/healthcheck-client.crt; ")
}

func TestRootMayLogInWithAToken(t *testing.T) {
	t.Parallel()
	nodetest.NeedRoot(t)
	s := clitest.NewSandbox(t, 200*nodetest.Day, func(root string) {
		nodetest.Put(t, root+"/root/.kube/config", "kind: Config\nusers:\n- name: operator\n  user: {token: abc}\n", 0o600)
	})
	const unchanged = "/root/.kube/config has no certificate of this cluster's administrator"
	require.Contains(t, s.Ends(0, "run", "--yes"), unchanged)
	require.Empty(t, s.Ends(0, "run", "--unattended"))
	require.Contains(t, s.Ends(3, "run", "--yes", "--set", "kubeconfig_users=[root]"), unchanged, "the user has asked for this copy")
}
