//go:build full

package renewal_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/authority"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// outside is a tree without the private keys of its CAs.
type outside struct {
	clitest.Machine
	keys     map[string][]byte // by the name of the CA
	requests string            // the directory on the controller
}

func newOutside(t *testing.T, m clitest.Machine) outside {
	t.Helper()
	f := outside{Machine: m, keys: map[string][]byte{}, requests: filepath.Join(t.TempDir(), "requests")}
	f.Flags = append(f.Flags, "--set", "exchange="+f.requests)
	for _, ca := range []string{"ca", "etcd-ca", "front-proxy-ca"} {
		key, err := os.ReadFile(m.Tree.KeyFile(ca))
		require.NoError(t, err)
		f.keys[ca] = key
		require.NoError(t, os.Remove(m.Tree.KeyFile(ca)))
	}
	// As kubeadm writes it without the key.
	byOpenSSL{t, m.Tree}.edit("/etc/kubernetes/manifests/kube-controller-manager.yaml", `(--cluster-signing-\w+-file=).*`, "$1")
	return f
}

// authorityOf is the CA of a certificate.
func authorityOf(name string) string {
	switch {
	case strings.HasPrefix(name, "etcd-") || name == "apiserver-etcd-client":
		return "etcd-ca"
	case name == "front-proxy-client":
		return "front-proxy-ca"
	}
	return "ca"
}

// sign acts as the CA: it signs all pending requests and returns their names.
func (f outside) sign(t *testing.T, end time.Time) []string {
	t.Helper()
	requests, err := filepath.Glob(filepath.Join(f.requests, "*", "*.csr"))
	require.NoError(t, err)
	var names []string
	for _, file := range requests {
		name := strings.TrimSuffix(filepath.Base(file), ".csr")
		names = append(names, name)
		ca := authorityOf(name)
		request, err := os.ReadFile(file)
		require.NoError(t, err)
		cert, err := os.ReadFile(f.Tree.CertFile(ca))
		require.NoError(t, err)
		signed, err := authority.Sign(request, cert, f.keys[ca], end)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(strings.TrimSuffix(file, ".csr")+".crt", signed, 0o644))
	}
	return names
}

// keysWaiting returns the private keys on the host that have a pending request.
func (f outside) keysWaiting(t *testing.T) map[string]string {
	t.Helper()
	files, err := filepath.Glob(f.Tree.Path("/var/lib/certbook/requests/*.key"))
	require.NoError(t, err)
	require.Len(t, files, len(clitest.Renewable(f.Tree)))
	out := map[string]string{}
	for _, file := range files {
		info, err := os.Stat(file)
		require.NoError(t, err)
		require.Equal(t, os.FileMode(0o600), info.Mode())
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		out[file] = string(data)
	}
	return out
}

// TestExternalCA checks that a run stops with requests, installs the signed certificates,
// and then has nothing to do, both locally and over SSH.
func TestExternalCA(t *testing.T) {
	t.Parallel()
	for how, connect := range map[string]func(*testing.T, kubeadm.Tree) clitest.Machine{"local": clitest.Local, "ssh": clitest.Remote} {
		t.Run(how, func(t *testing.T) {
			m := newOutside(t, connect(t, clitest.DueMaster(t, "1.34.3")))
			old, before := clitest.Certificates(t, m.Tree), clitest.Snapshot(t, m.Tree)

			code, _, stderr := m.Run(t, "run", "renew")
			require.Equal(t, 3, code)
			require.Contains(t, stderr, "some certificates need an external CA; sign each NAME.csr in "+m.requests)
			require.Regexp(t, `\(ca signs admin.conf, .*; etcd-ca signs apiserver-etcd-client, .*; front-proxy-ca signs front-proxy-client\)`, stderr)
			require.Equal(t, before, clitest.Snapshot(t, m.Tree), "nothing is changed before all are signed")
			waiting := m.keysWaiting(t)
			code, _, _ = m.Run(t, "run", "renew")
			require.Equal(t, 3, code)
			require.Equal(t, waiting, m.keysWaiting(t), "a second run keeps the requests")

			require.ElementsMatch(t, clitest.Renewable(m.Tree), m.sign(t, time.Now().Add(300*24*time.Hour)))
			code, _, stderr = m.Run(t, "run", "renew")
			require.Equal(t, 0, code, stderr)
			requireRenewed(t, m.Tree, old, before)

			after := clitest.Snapshot(t, m.Tree)
			code, _, stderr = m.Run(t, "run", "renew")
			require.Equal(t, 0, code, stderr)
			require.Equal(t, after, clitest.Snapshot(t, m.Tree), "a third run changes nothing")
			logs, err := filepath.Glob(filepath.Join(m.RunDir, "*", "audit.jsonl"))
			require.NoError(t, err)
			for _, log := range logs {
				requireNoSecrets(t, log, m.Tree)
			}
		})
	}
}

// TestExternalCARefuses checks that nothing is installed if one of the certificates does
// not match its request.
func TestExternalCARefuses(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	write := func(t *testing.T, f outside, name string, data []byte) {
		require.NoError(t, os.WriteFile(filepath.Join(f.requests, "localhost", name+".crt"), data, 0o644))
	}
	for name, c := range map[string]struct {
		spoil func(*testing.T, outside)
		code  int
		want  string
	}{
		"not signed": {func(t *testing.T, f outside) {
			require.NoError(t, os.Remove(filepath.Join(f.requests, "localhost", "scheduler.conf.crt")))
		}, 3, "some certificates need an external CA"},
		"another CA": {func(t *testing.T, f outside) {
			request, err := os.ReadFile(filepath.Join(f.requests, "localhost", "apiserver.csr"))
			require.NoError(t, err)
			ca, err := os.ReadFile(f.Tree.CertFile("front-proxy-ca"))
			require.NoError(t, err)
			signed, err := authority.Sign(request, ca, f.keys["front-proxy-ca"], time.Now().Add(300*24*time.Hour))
			require.NoError(t, err)
			write(t, f, "apiserver", signed)
		}, 1, "apiserver.crt: the certificate is not signed by a CA certificate on disk"},
		"the old one": {func(t *testing.T, f outside) {
			old, err := os.ReadFile(f.Tree.CertFile("apiserver"))
			require.NoError(t, err)
			write(t, f, "apiserver", old)
		}, 3, "some certificates need an external CA"}, // it is not for the request's key
		"ends too soon": {func(t *testing.T, f outside) { f.sign(t, time.Now().Add(time.Hour)) },
			1, "apiserver.crt: the certificate does not expire later than the old one"},
		"no certificate": {func(t *testing.T, f outside) { write(t, f, "apiserver", []byte("hello")) },
			1, "apiserver.crt: contains no whole certificate"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newOutside(t, clitest.Local(t, fresh.Copy(t)))
			code, _, _ := f.Run(t, "run", "renew")
			require.Equal(t, 3, code)
			f.sign(t, time.Now().Add(300*24*time.Hour))
			c.spoil(t, f)
			before := clitest.Snapshot(t, f.Tree)
			code, _, stderr := f.Run(t, "run", "renew")
			require.Equal(t, c.code, code)
			require.Contains(t, stderr, c.want)
			require.Equal(t, before, clitest.Snapshot(t, f.Tree))
		})
	}
}
