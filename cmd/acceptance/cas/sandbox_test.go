//go:build full

package cas_test

import (
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// These tests run each playbook for CAs and keys once on a sandbox, and let openssl judge the result.

// savedCopy copies a file, so that it can be compared with its successor.
func savedCopy(t *testing.T, name string) string {
	t.Helper()
	saved := filepath.Join(t.TempDir(), filepath.Base(name))
	nodetest.Put(t, saved, nodetest.Text(t, name), 0o600)
	return saved
}

// opensslShows returns one field of a certificate, such as -pubkey.
func opensslShows(t *testing.T, field, certificate string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "openssl", "x509", "-noout", field, "-in", certificate).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

func TestExtendedCAKeepsItsKey(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, sandbox.ValidFor, func(string) {})
	oldCA := savedCopy(t, s.PKI("m1", "ca.crt"))
	oldLeaf := savedCopy(t, s.PKI("m1", "apiserver.crt"))
	const lifetime = 9*365 + 200 // The old CA has nine years left, the extended one ten.
	require.False(t, clitest.OpenSSLAccepts(t, oldCA, oldCA, lifetime))

	s.Ends(0, "run", "extend-ca", "--yes")
	for _, master := range clitest.SandboxMasters {
		ca := s.PKI(master, "ca.crt")
		require.True(t, clitest.OpenSSLAccepts(t, ca, ca, lifetime), master)
		require.Equal(t, opensslShows(t, "-pubkey", oldCA), opensslShows(t, "-pubkey", ca), master)
		require.True(t, clitest.OpenSSLAccepts(t, ca, oldLeaf, 0), "%s accepts what the old CA has signed", master)
		require.True(t, clitest.OpenSSLAccepts(t, oldCA, s.PKI(master, "apiserver.crt"), 0), "clients with the old CA accept %s", master)
	}
}

func TestRotatedCAReplacesTheOldOne(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*24*time.Hour, func(string) {})
	oldCA := savedCopy(t, s.PKI("m1", "ca.crt"))
	oldLeaf := savedCopy(t, s.PKI("m1", "apiserver.crt"))
	rootsConfig := s.PKI("m3", "../../../root/.kube/config")
	nodetest.Put(t, rootsConfig, nodetest.Text(t, s.PKI("m3", "../admin.conf")), 0o600)

	s.Ends(clitest.AttentionCode, "run", "rotate-ca", "--yes", "--set", "stage=sign")
	for _, master := range clitest.SandboxMasters {
		ca, leaf := s.PKI(master, "ca.crt"), s.PKI(master, "apiserver.crt")
		require.True(t, clitest.OpenSSLAccepts(t, ca, oldLeaf, 0), "%s still trusts the old CA", master)
		require.True(t, clitest.OpenSSLAccepts(t, ca, leaf, 0), master)
		require.False(t, clitest.OpenSSLAccepts(t, oldCA, leaf, 0), "the new CA has signed the certificate of %s", master)
	}

	s.Ends(0, "run", "rotate-ca", "--yes", "--set", "stage=drop")
	for _, master := range clitest.SandboxMasters {
		require.False(t, clitest.OpenSSLAccepts(t, s.PKI(master, "ca.crt"), oldLeaf, 0), "%s no longer trusts the old CA", master)
		require.True(t, clitest.OpenSSLAccepts(t, s.PKI("m1", "ca.crt"), s.PKI(master, "apiserver.crt"), 0), master)
	}
	presentCA := base64.StdEncoding.EncodeToString([]byte(nodetest.Text(t, s.PKI("m3", "ca.crt"))))
	require.Contains(t, nodetest.Text(t, rootsConfig), "certificate-authority-data: "+presentCA+"\n", "root's kubeconfig trusts only the new CA")
	require.Contains(t, s.Ends(0, "check"), "are valid and in use")
}

func TestRestoredCAIsThatOfTheOtherMasters(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*24*time.Hour, func(string) {})
	before := s.KubernetesFiles()
	require.NoError(t, os.Truncate(s.PKI("m2", "etcd/ca.crt"), 100))

	s.Ends(0, "run", "restore-ca", "--yes")
	require.Equal(t, before, s.KubernetesFiles())
	require.Contains(t, s.Ends(0, "check"), "are valid and in use")
}

func TestRotatedSAKeyReplacesTheOldOne(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*24*time.Hour, func(string) {})
	signingKey := func(master string) string {
		return askOpenSSL(t, "pkey", "-pubout", "-in", s.PKI(master, "sa.key"))
	}
	trustedKeys := func(master string) []string {
		return blocks(nodetest.Text(t, s.PKI(master, "sa.pub")))
	}
	oldKey := signingKey("m1")

	s.Ends(clitest.AttentionCode, "run", "rotate-sa-key", "--yes")
	newKey := signingKey("m1")
	require.NotEqual(t, oldKey, newKey)
	for _, master := range clitest.SandboxMasters {
		require.ElementsMatch(t, []string{oldKey, newKey}, trustedKeys(master), master)
	}

	s.Ends(0, "run", "rotate-sa-key", "--yes", "--set", "stage=drop")
	for _, master := range clitest.SandboxMasters {
		require.Equal(t, newKey, signingKey(master), master)
		require.Equal(t, []string{newKey}, trustedKeys(master), master)
	}
	require.Contains(t, s.Ends(0, "check"), "are valid and in use")
}
