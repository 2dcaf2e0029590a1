//go:build full

package renewal_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// unsigned is a sandbox whose masters lack the key of the front-proxy CA.
type unsigned struct{ clitest.Sandbox }

// newUnsigned returns one whose certificates last some days. The key is in m1/outside.key.
func newUnsigned(t *testing.T, days time.Duration) unsigned {
	return unsigned{clitest.NewSandbox(t, days*24*time.Hour, func(root string) {
		require.NoError(t, os.Rename(root+"/etc/kubernetes/pki/front-proxy-ca.key", root+"/outside.key"))
	})}
}

func (s unsigned) run(want int, flags ...string) string {
	return s.Ends(want, append([]string{"run", "--yes", "--set", "exchange=" + s.Dir + "/requests"}, flags...)...)
}

// lasts reports whether openssl accepts a certificate of m1 in a hundred days.
func (s unsigned) lasts(ca, name string) bool {
	return clitest.OpenSSLAccepts(s.T, s.PKI("m1", ca+".crt"), s.PKI("m1", name+".crt"), 100)
}

// sign answers the requests for one certificate. key is the CA's, in m1's root directory.
func (s unsigned) sign(name, ca, key string) {
	inPKI(s.T, s.Sandbox, `for request in ../../../../requests/*/`+name+`.csr; do
openssl x509 -req -in $request -out ${request%.csr}.crt -days 365 -copy_extensions copy -CA `+ca+`.crt -CAkey ../../../`+key+`
done`)
}

// endIn signs a certificate of m1 again, so that it ends in some days.
func (s unsigned) endIn(days, name, ca, key string) {
	inPKI(s.T, s.Sandbox, `openssl x509 -x509toreq -in `+name+`.crt -key `+name+`.key -copy_extensions copy -out request
openssl x509 -req -in request -out `+name+`.crt -days `+days+` -copy_extensions copy -CA `+ca+`.crt -CAkey ../../../`+key+`
rm request`)
}

func TestUnsignedRequestHoldsBackARenewalBeforeTheLastDays(t *testing.T) {
	t.Parallel()
	s := newUnsigned(t, 11)
	before := s.KubernetesFiles()
	require.Contains(t, s.run(3), "some certificates need an external CA")
	require.Equal(t, before, s.KubernetesFiles())
}

func TestUnsignedRequestHoldsNothingBackInTheLastDays(t *testing.T) {
	t.Parallel()
	s := newUnsigned(t, 9)
	s.endIn("-1", "front-proxy-client", "front-proxy-ca", "outside.key") // The API server works without it.
	require.Contains(t, s.run(4, "--unattended"), filepath.Join(s.Dir, "requests/m3/front-proxy-client.csr"))
	require.True(t, s.lasts("ca", "apiserver"))
	require.Contains(t, s.run(3), "some certificates need an external CA")

	s.sign("front-proxy-client", "front-proxy-ca", "outside.key")
	s.run(0)
	require.True(t, s.lasts("front-proxy-ca", "front-proxy-client"))
}

func TestUnsignedRequestHoldsBackARenewalWhileAComponentNeedsIt(t *testing.T) {
	t.Parallel()
	s := newUnsigned(t, 9)
	for _, master := range clitest.SandboxMasters {
		require.NoError(t, os.Rename(s.PKI(master, "etcd/ca.key"), filepath.Join(s.Dir, master, "etcd.key")))
	}
	s.endIn("-1", "apiserver-etcd-client", "etcd/ca", "etcd.key")
	before := s.KubernetesFiles()
	require.Contains(t, s.run(3), "some certificates need an external CA")
	require.Equal(t, before, s.KubernetesFiles())

	s.sign("apiserver-etcd-client", "etcd/ca", "etcd.key")
	s.run(3)
	require.True(t, s.lasts("etcd/ca", "apiserver-etcd-client"))
	require.True(t, s.lasts("ca", "apiserver"))
}

func TestUnsignedRequestDoesNotHoldBackAListedCertificateInItsLastDays(t *testing.T) {
	t.Parallel()
	s := newUnsigned(t, 300)
	s.endIn("20", "front-proxy-client", "front-proxy-ca", "outside.key")
	inPKI(t, s.Sandbox, `openssl req -new -newkey rsa:2048 -nodes -subj /CN=proxy -keyout proxy.key | openssl x509 -req -days 11 -CA ca.crt -CAkey ca.key -out proxy.crt`)
	overlay := filepath.Join(s.Dir, "site.yaml")
	nodetest.Put(t, overlay, `{version: 1, name: site, vars: {other_certificates: [
  {hosts: m1, file: /etc/kubernetes/pki/proxy.crt, key: /etc/kubernetes/pki/proxy.key, ca: ca}]}}`, 0o644)
	s.run(3, "-f", overlay)
	require.False(t, s.lasts("ca", "proxy"))

	s.endIn("9", "proxy", "ca", "etc/kubernetes/pki/ca.key")
	s.run(3, "-f", overlay)
	require.True(t, s.lasts("ca", "proxy"))
}
