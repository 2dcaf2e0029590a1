//go:build full

package renewal_test

import (
	"crypto/x509"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"certbook/actions/kube/certificate"
	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// withoutKubeadm is local with a kubeadm that a shell cannot find.
func withoutKubeadm(t *testing.T, tree kubeadm.Tree) clitest.Machine {
	t.Helper()
	m := clitest.Local(t, tree)
	require.NoError(t, os.Remove(tree.Path("/usr/local/bin/kubeadm")))
	return m
}

// fieldsOf returns all that does not differ between any two certificates: serial number, key and signature do.
func fieldsOf(c *x509.Certificate) map[string]string {
	fields := map[string]string{
		"version": fmt.Sprint(c.Version), "issuer": string(c.RawIssuer), "subject": string(c.RawSubject),
		"key": certificate.KeyAlgorithm(c), "signature": c.SignatureAlgorithm.String(),
	}
	for _, e := range c.Extensions {
		fields[e.Id.String()] = fmt.Sprintf("%t %x", e.Critical, e.Value)
	}
	return fields
}

// TestSignerAgainstKubeadm renews one copy of a master with kubeadm itself, and one without it.
func TestSignerAgainstKubeadm(t *testing.T) {
	t.Parallel()
	for _, v := range kubeadm.Versions() {
		t.Run(v, func(t *testing.T) {
			theirs := clitest.DueMaster(t, v)
			m := withoutKubeadm(t, theirs.Copy(t))
			ours := m.Tree
			old, before := clitest.Certificates(t, ours), clitest.Snapshot(t, ours)
			code, _, stderr := m.Run(t, "run", "renew", "--set", "signer=certbook")
			require.Zero(t, code, stderr)
			requireRenewed(t, ours, old, before)
			loggedEvents(t, m)
			require.Zero(t, theirs.Certs(t, "renew", "all", "--config", theirs.Config).Code)

			for name, want := range clitest.Certificates(t, theirs) {
				got := ours.Certificate(t, name)
				fields := fieldsOf(got)
				require.WithinDuration(t, want.NotAfter, got.NotAfter, time.Hour, name)
				if v == clitest.OldestKubeadm { // it begins with the CA, and does not say that it is none
					require.False(t, got.IsCA)
					delete(fields, "2.5.29.19")
				} else {
					require.InDelta(t, want.NotAfter.Sub(want.NotBefore), got.NotAfter.Sub(got.NotBefore), float64(time.Second), name)
				}
				require.Equal(t, fieldsOf(want), fields, name)
			}
			after := clitest.Snapshot(t, ours)
			code, _, stderr = m.Run(t, "run", "renew", "--set", "signer=certbook")
			require.Zero(t, code, stderr)
			require.Equal(t, after, clitest.Snapshot(t, ours), "a second run changes nothing")
			require.Zero(t, ours.Certs(t, "renew", "admin.conf", "--config", ours.Config).Code, "kubeadm reads the signer's files")
		})
	}
}

// opensslSays returns what openssl prints for a certificate of a tree.
func opensslSays(t *testing.T, tree kubeadm.Tree, name, args string) (text string, ok bool) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "openssl", strings.Fields("x509 -noout "+args)...)
	cmd.Stdin = strings.NewReader(string(certificate.EncodeChain([]*x509.Certificate{tree.Certificate(t, name)})))
	out, err := cmd.CombinedOutput()
	return string(out), err == nil
}

// TestAsTheOwnerWants changes names and validity of certificates that are not due.
func TestAsTheOwnerWants(t *testing.T) {
	t.Parallel()
	fresh := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true, Endpoint: "localhost:1"})
	// twice runs a renewal, of which the second changes nothing.
	twice := func(t *testing.T, m clitest.Machine, set ...string) {
		t.Helper()
		var after map[string]clitest.FileState
		for range 2 {
			after = clitest.Snapshot(t, m.Tree)
			code, _, stderr := m.Run(t, append([]string{"run", "renew"}, set...)...)
			require.Zero(t, code, stderr)
		}
		require.Equal(t, after, clitest.Snapshot(t, m.Tree))
	}
	lasts := func(t *testing.T, m clitest.Machine, name string, days int) bool {
		t.Helper()
		_, ok := opensslSays(t, m.Tree, name, fmt.Sprint("-checkend ", days*86400))
		return ok
	}
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") }

	t.Run("validity", func(t *testing.T) {
		m := clitest.Local(t, fresh.Copy(t))
		_, stdout, stderr := m.Run(t, "plan", "renew", "--set", "validity=1825d")
		require.Contains(t, words(stdout+stderr), "client certificates cannot be revoked")
		twice(t, m, "--set", "validity=1825d")
		for _, name := range clitest.Renewable(m.Tree) {
			require.True(t, lasts(t, m, name, 1824) && !lasts(t, m, name, 1826), name)
		}
		twice(t, m, "--set", "validity=7300d", "--set", "names=[apiserver]")
		require.Equal(t, m.Tree.Certificate(t, "ca").NotAfter, m.Tree.Certificate(t, "apiserver").NotAfter)
	})
	t.Run("names", func(t *testing.T) {
		m := clitest.Local(t, fresh.Copy(t))
		before, own := clitest.Serials(t, m.Tree), certificate.SANs(m.Tree.Certificate(t, "apiserver"))
		twice(t, m, "--set", `add_sans=[API.example, 192.0.2.7, "2001:DB8::7", "*.k8s.example"]`)
		clitest.RequireOnly(t, m.Tree, before, "apiserver")
		for _, check := range []string{"-checkhost api.example", "-checkip 192.0.2.7", "-checkip 2001:db8::7", "-checkhost a.k8s.example"} {
			said, _ := opensslSays(t, m.Tree, "apiserver", check)
			require.Contains(t, said, "does match")
		}
		twice(t, m, "--set", `remove_sans=[api.example, "2001:db8:0::7", "*.k8s.example"]`, "--set", "signer=certbook")
		require.ElementsMatch(t, append(own, "IP:192.0.2.7"), certificate.SANs(m.Tree.Certificate(t, "apiserver")))
	})
	t.Run("lost files without kubeadm", func(t *testing.T) {
		m := withoutKubeadm(t, fresh.Copy(t))
		lost := []string{"apiserver", "scheduler.conf", "kubelet.conf"}
		for _, name := range lost {
			require.NoError(t, os.Remove(m.Tree.CertFile(name)))
		}
		twice(t, m, "--set", "signer=certbook")
		for _, name := range lost {
			got, want := m.Tree.Certificate(t, name), fresh.Certificate(t, name)
			require.Equal(t, fieldsOf(want), fieldsOf(got), name)
			require.Equal(t, got.PublicKey, m.Tree.Key(t, name).Public(), name)
		}
	})
	t.Run("refused", func(t *testing.T) {
		m := clitest.Local(t, fresh.Copy(t))
		require.NoError(t, os.WriteFile(m.Tree.Path("/etc/kubernetes/bad.yaml"), []byte("a: [\n"), 0o600))
		before := clitest.Snapshot(t, m.Tree)
		cases := map[string]string{
			"add_sans=[https://api.example:6443]":                        `add_sans: "https://api.example:6443" is neither a DNS name nor an IP address; write only api.example`,
			"add_sans=[a] names=[admin.conf]":                            "add it to names",
			"validity=20d":                                               "validity is 20d, but renew_before is 30d",
			"validity=6m renew_before=0":                                 "less than a day",
			"remove_sans=[localhost]":                                    "localhost is in use, by /etc/kubernetes/admin.conf",
			"remove_sans=[10.96.0.1]":                                    "10.96.0.1 is in use",
			"signer=certbook force=true config=/etc/kubernetes/bad.yaml": "/etc/kubernetes/bad.yaml: not valid YAML",
		}
		for _, set := range slices.Sorted(maps.Keys(cases)) {
			args := []string{"run", "renew"}
			for s := range strings.FieldsSeq(set) {
				args = append(args, "--set", s)
			}
			code, _, stderr := m.Run(t, args...)
			require.Contains(t, []int{1, 2}, code, set)
			require.Contains(t, words(stderr), cases[set])
			require.Equal(t, before, clitest.Snapshot(t, m.Tree), set)
		}
	})
}
