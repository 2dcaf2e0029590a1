//go:build full

package renewal_test

import (
	"crypto"
	"crypto/tls"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// These tests run the less common playbooks once on a sandbox, with all of their steps.

func TestClassicRenewsAndRestarts(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 10*nodetest.Day, func(string) {})

	s.Ends(0, "run", "classic", "--yes", "--set", "kubeconfig_users=[]") // These masters have no home directory for root.
	for _, master := range clitest.SandboxMasters {
		require.True(t, clitest.OpenSSLAccepts(t, s.PKI(master, "ca.crt"), s.PKI(master, "apiserver.crt"), 300), master)
		require.True(t, clitest.OpenSSLAccepts(t, s.PKI(master, "etcd/ca.crt"), s.PKI(master, "etcd/server.crt"), 300), master)
	}
	require.Contains(t, s.Ends(0, "check"), "are valid and in use")
}

// expireKubeletClient signs the client certificate of a kubelet again, so that it ended yesterday.
func expireKubeletClient(t *testing.T, root string) {
	t.Helper()
	load := func(certificate, key string) kubetest.Signer {
		pair, err := tls.LoadX509KeyPair(certificate, key)
		require.NoError(t, err)
		return kubetest.Signer{Cert: pair.Leaf, Key: pair.PrivateKey.(crypto.Signer)}
	}
	file, err := filepath.EvalSymlinks(root + clitest.CurrentPEM)
	require.NoError(t, err)
	ca := load(root+clitest.PKIDir+"ca.crt", root+clitest.PKIDir+"ca.key")
	old := load(file, file)
	old.Cert.NotBefore, old.Cert.NotAfter = time.Now().AddDate(-1, 0, -1), time.Now().AddDate(0, 0, -1)
	expired := kubetest.Sign(t, old.Cert, &ca, old.Key)
	nodetest.Put(t, file, string(expired.PEM())+string(expired.KeyPEM(t)), 0o600)
}

// joinFirstMaster lets a kubelet use the API server of m1.
func joinFirstMaster(t *testing.T, root string) {
	t.Helper()
	const conf = "/etc/kubernetes/kubelet.conf"
	server := regexp.MustCompile(`server: \S+`)
	first := server.FindString(nodetest.Text(t, filepath.Dir(root)+"/m1"+conf))
	nodetest.Put(t, root+conf, server.ReplaceAllString(nodetest.Text(t, root+conf), first), 0o600)
}

// TestKubeletsBringsBackAnExpiredWorker turns m3 into a worker, whose serving certificate is due as well.
func TestKubeletsBringsBackAnExpiredWorker(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*nodetest.Day, func(root string) {
		if filepath.Base(root) == "m3" {
			joinFirstMaster(t, root)
			expireKubeletClient(t, root)
		}
	})
	splitSandbox{s}.remove("m3", "etc/kubernetes/manifests/*", "etc/kubernetes/[acs]*.conf",
		"etc/kubernetes/pki/etcd/*", "etc/kubernetes/pki/[afs]*", "etc/kubernetes/pki/ca.key")
	client := filepath.Join(s.Dir, "m3", clitest.CurrentPEM)
	serving := filepath.Join(s.Dir, "m3/var/lib/kubelet/pki/kubelet.crt")
	require.False(t, clitest.OpenSSLAccepts(t, s.PKI("m1", "ca.crt"), client, 0))
	require.False(t, clitest.OpenSSLAccepts(t, serving, serving, 330))

	s.Ends(0, "run", "kubelets", "--yes", "--masters", "m1,m2", "--workers", "m3", "--set", "renew_before=330d", "--set", "exchange="+t.TempDir())
	require.True(t, clitest.OpenSSLAccepts(t, s.PKI("m1", "ca.crt"), client, 330))
	require.True(t, clitest.OpenSSLAccepts(t, serving, serving, 330))
}

func TestPruneRemovesTheOlderBackup(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*nodetest.Day, func(string) {})
	kept := func(dir string) []string {
		runs, err := filepath.Glob(filepath.Join(s.Dir, "m?", dir, "[0-9]*"))
		require.NoError(t, err)
		return runs
	}
	const backups, replaced = "var/backups/certbook", "var/lib/certbook/replaced"
	renewal := []string{"run", "--yes", "--set", "force=true", "--set", "names=[admin.conf]"}
	s.Ends(0, renewal...)
	older := append(kept(backups), kept(replaced)...)
	require.Len(t, older, 2*len(clitest.SandboxMasters))
	s.Ends(0, renewal...)
	before := s.KubernetesFiles()

	s.Ends(0, "prune", "--yes", "--run-dir", s.Runs, "--set", "keep_backups=1")
	for _, dir := range older {
		require.NoDirExists(t, dir)
	}
	require.Len(t, kept(backups), len(clitest.SandboxMasters))
	require.Len(t, kept(replaced), len(clitest.SandboxMasters))
	require.Equal(t, before, s.KubernetesFiles())
}
