//go:build full

package renewal_test

import (
	"crypto"
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/kube/kubetest"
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
	said := s.run(3)
	require.Contains(t, said, "some certificates need an external CA")
	require.Contains(t, said, "/HOST (front-proxy-ca signs front-proxy-client), save")
	require.Equal(t, before, s.KubernetesFiles())
}

func TestUnsignedRequestHoldsNothingBackInTheLastDays(t *testing.T) {
	t.Parallel()
	s := newUnsigned(t, 9)
	s.endIn("-1", "front-proxy-client", "front-proxy-ca", "outside.key") // The API server works without it.
	require.Contains(t, s.run(4, "--unattended"), filepath.Join(s.Dir, "requests/m3/front-proxy-client.csr")+" with the CA front-proxy-ca")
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

func TestUnsignedRequestDoesNotHoldBackTheKubeletInItsLastDays(t *testing.T) {
	t.Parallel()
	s := newUnsigned(t, 300)
	s.endIn("20", "front-proxy-client", "front-proxy-ca", "outside.key")
	pair := filepath.Join(s.Dir, "m1/var/lib/kubelet/pki/kubelet-client-current.pem")
	endIn := func(days int) {
		old, err := tls.LoadX509KeyPair(pair, pair)
		require.NoError(t, err)
		old.Leaf.NotBefore, old.Leaf.NotAfter = time.Now().AddDate(-1, 0, days), time.Now().AddDate(0, 0, days)
		ca := splitSandbox(s).pair("m1", "ca")
		signed := kubetest.Sign(t, old.Leaf, &ca, old.PrivateKey.(crypto.Signer))
		require.NoError(t, os.WriteFile(pair, append(signed.PEM(), signed.KeyPEM(t)...), 0o600))
	}
	endIn(11)
	s.run(3)
	require.False(t, clitest.OpenSSLAccepts(t, s.PKI("m1", "ca.crt"), pair, 100))

	endIn(9)
	s.run(3)
	require.True(t, clitest.OpenSSLAccepts(t, s.PKI("m1", "ca.crt"), pair, 100))
}

func TestUnsignedRequestDoesNotHoldBackAHostThatIsNoMaster(t *testing.T) {
	t.Parallel()
	s := newUnsigned(t, 300)
	s.endIn("20", "front-proxy-client", "front-proxy-ca", "outside.key")
	balancer := filepath.Join(s.Dir, "lb1")
	require.NoError(t, os.MkdirAll(balancer+"/etc", 0o755))
	inventory := `version: 1
groups: {masters: {hosts: [m1, m2, m3]}}
vars: {restart: none, verify_served: false, other_certificates: [{hosts: lb1, file: /etc/tls.crt, key: /etc/tls.key, ca: ca}]}
hosts:
`
	for _, host := range []string{"m1", "m2", "m3", "lb1"} {
		inventory += fmt.Sprintf("  %s: {connection: local, root: %q}\n", host, filepath.Join(s.Dir, host))
	}
	nodetest.Put(t, s.Inventory, inventory, 0o600)
	endIn := func(days string) {
		inPKI(t, s.Sandbox, `openssl req -new -newkey rsa:2048 -nodes -subj /CN=proxy -keyout `+balancer+`/etc/tls.key |
	openssl x509 -req -days `+days+` -CA ca.crt -CAkey ca.key -out `+balancer+`/etc/tls.crt`)
	}
	endIn("11")
	s.run(3)
	require.False(t, clitest.OpenSSLAccepts(t, s.PKI("m1", "ca.crt"), balancer+"/etc/tls.crt", 100))

	endIn("9")
	s.run(3)
	require.True(t, clitest.OpenSSLAccepts(t, s.PKI("m1", "ca.crt"), balancer+"/etc/tls.crt", 100))
}

func TestPlanInstallsWhatAnOverlaySignsInTheRun(t *testing.T) {
	t.Parallel()
	s := newUnsigned(t, 9)
	overlay := filepath.Join(s.Dir, "site.yaml")
	nodetest.Put(t, overlay, `{version: 1, name: site, steps: [{id: signed, off: the run signs them}],
  insert: [{after: requests, steps: [{id: sign, action: run-command, on: controller, with: {argv: ["true"], harmless: true}}]}]}`, 0o644)
	plan := s.Ends(0, "plan", "-f", overlay, "--set", "exchange="+s.Dir+"/requests")
	require.Regexp(t, `\n  install +certificates, if needed\n`, plan)
	require.NotContains(t, plan, "must be signed elsewhere")
}
