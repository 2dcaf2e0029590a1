//go:build full

package renewal_test

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// These tests run the shipped playbooks with real kubeadm binaries, on directory trees
// that these created. No control plane runs there, so restarts and the check of served
// certificates are disabled; the lab tests those.

// requireRenewed verifies that every leaf certificate was renewed correctly and that
// nothing else changed.
func requireRenewed(t *testing.T, tree kubeadm.Tree, old map[string]*x509.Certificate, before map[string]clitest.FileState) {
	t.Helper()
	touched := map[string]bool{}
	for name, was := range old {
		is := tree.Certificate(t, name)
		require.NotEqual(t, was.SerialNumber, is.SerialNumber, name)
		require.True(t, is.NotAfter.After(was.NotAfter), "%s ends %s, before %s", name, is.NotAfter, was.NotAfter)
		require.True(t, is.NotAfter.After(time.Now().Add(60*24*time.Hour)), "%s expires %s", name, is.NotAfter)
		require.Equal(t, was.Subject.String(), is.Subject.String(), name)
		require.Equal(t, was.DNSNames, is.DNSNames, name)
		require.Equal(t, fmt.Sprint(was.IPAddresses), fmt.Sprint(is.IPAddresses), name)
		require.Equal(t, was.ExtKeyUsage, is.ExtKeyUsage, name)
		require.Equal(t, was.KeyUsage, is.KeyUsage, name)
		require.Equal(t, was.PublicKeyAlgorithm, is.PublicKeyAlgorithm, name)
		require.Equal(t, is.PublicKey, tree.Key(t, name).Public(), "%s: key", name)
		touched[strings.TrimPrefix(tree.CertFile(name), tree.Root)] = true
		touched[strings.TrimPrefix(tree.KeyFile(name), tree.Root)] = true
	}
	after := clitest.Snapshot(t, tree)
	for p, was := range before {
		is, ok := after[p]
		require.True(t, ok, "%s has gone", p)
		if touched[p] {
			require.NotEqual(t, was.Data, is.Data, "%s is the same", p)
			was.Data = is.Data
		}
		require.Equal(t, was, is, "%s", p)
	}
	require.Len(t, after, len(before), "files were added")
}

func TestShippedPlaybooksWithRealKubeadm(t *testing.T) {
	t.Parallel()
	reach := map[string]func(*testing.T, kubeadm.Tree) clitest.Machine{"local": clitest.Local, "ssh": clitest.Remote}
	for _, v := range kubeadm.Versions() {
		t.Run(v, func(t *testing.T) {
			t.Parallel()
			fresh := kubeadm.Layout(t, kubeadm.Options{Version: v, Remaining: 10 * 24 * time.Hour})
			kubeadm.Reissue(t, fresh, []string{"kubelet.conf"}, time.Now().Add(-time.Hour), time.Now().Add(300*24*time.Hour))
			for _, playbook := range []string{"renew", "seed"} {
				for how, connect := range reach {
					t.Run(playbook+"/"+how, func(t *testing.T) {
						t.Parallel()
						m := connect(t, fresh.Copy(t))
						renewTwice(t, m, playbook)
					})
				}
			}
		})
	}
}

// renewTwice renews, verifies the result, and checks that a second run changes nothing.
func renewTwice(t *testing.T, m clitest.Machine, playbook string) {
	old, before := clitest.Certificates(t, m.Tree), clitest.Snapshot(t, m.Tree)
	require.NotEmpty(t, old)

	code, _, _ := m.Run(t, "check")
	require.Equal(t, 3, code, "check of due certificates")
	code, _, _ = m.Run(t, "plan", playbook, "--detailed-exitcode")
	require.Equal(t, 3, code, "plan with changes")
	require.Equal(t, before, clitest.Snapshot(t, m.Tree), "a plan changes nothing")

	code, _, stderr := m.Run(t, "run", playbook)
	require.Equal(t, 0, code, stderr)
	requireRenewed(t, m.Tree, old, before)
	code, _, _ = m.Run(t, "check")
	require.Equal(t, 0, code, "check after the renewal")

	after := clitest.Snapshot(t, m.Tree)
	code, _, stderr = m.Run(t, "run", playbook)
	require.Equal(t, 0, code, stderr)
	require.Equal(t, after, clitest.Snapshot(t, m.Tree), "a second run changes nothing")

	logs, err := filepath.Glob(filepath.Join(m.RunDir, "*", "audit.jsonl"))
	require.NoError(t, err)
	require.Len(t, logs, 2)
	for _, log := range logs {
		code, _, _ := clitest.Certbook(t, "audit", "verify", log)
		require.Equal(t, 0, code)
		requireNoSecrets(t, log, m.Tree)
	}
}

// requireNoSecrets checks that a log has no line of any private key, including the base64
// form in kubeconfigs.
func requireNoSecrets(t *testing.T, log string, tree kubeadm.Tree) {
	t.Helper()
	text, err := os.ReadFile(log)
	require.NoError(t, err)
	require.NotContains(t, string(text), "PRIVATE KEY")
	looked := 0
	for p, e := range clitest.Snapshot(t, tree) {
		for line := range strings.SplitSeq(e.Data, "\n") {
			secret := ""
			switch {
			case strings.HasSuffix(p, ".key") && len(line) == 64:
				secret = line
			case strings.Contains(line, "client-key-data: "):
				_, secret, _ = strings.Cut(line, "client-key-data: ")
				secret = secret[:60]
			}
			if secret != "" {
				looked++
				require.False(t, bytes.Contains(text, []byte(secret)), "a line of %s is in the log", p)
			}
		}
	}
	require.GreaterOrEqual(t, looked, 16, "secrets to look for")
}
