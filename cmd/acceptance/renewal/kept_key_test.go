//go:build full

package renewal_test

import (
	"os"
	"path/filepath"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func TestRotationDoesNotSignAKeyThatMayHaveLeaked(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*nodetest.Day, func(string) {})
	inPKI(t, s, `mkdir ../../site
openssl req -new -newkey rsa:2048 -nodes -subj /CN=proxy -keyout ../../site/tls.key |
	openssl x509 -req -days 300 -CA ca.crt -CAkey ca.key | tee ../../site/tls.crt >../../site/copy.crt`)
	site := filepath.Join(s.Dir, "m1/etc/site")
	overlay := filepath.Join(s.Dir, "site.yaml")
	nodetest.Put(t, overlay, `{version: 1, name: site, vars: {cas: [ca], other_certificates: [
  {hosts: m1, file: /etc/site/tls.crt, key: /etc/site/tls.key, ca: ca}]}}`, 0o644)
	rotate := func(want int, flags ...string) string {
		return s.Ends(want, append([]string{"run", "rotate-ca", "--yes", "-f", overlay}, flags...)...)
	}
	oldKey := nodetest.Text(t, site+"/tls.key")

	require.Contains(t, rotate(3), "its key is also used by /etc/site/copy.crt")
	require.Equal(t, nodetest.Text(t, site+"/copy.crt"), nodetest.Text(t, site+"/tls.crt"))
	require.Equal(t, oldKey, nodetest.Text(t, site+"/tls.key"))

	// A renewal between the stages must not sign that key either.
	nodetest.Put(t, s.Dir+"/soon.yaml", `{version: 1, name: soon, vars: {other_certificates: [
  {hosts: m1, file: /etc/site/tls.crt, key: /etc/site/tls.key, ca: ca}]}}`, 0o644)
	s.Ends(3, "run", "renew", "--yes", "-f", s.Dir+"/soon.yaml", "--set", "renew_before=320d")
	require.Equal(t, nodetest.Text(t, site+"/copy.crt"), nodetest.Text(t, site+"/tls.crt"))

	require.NoError(t, os.Remove(site+"/copy.crt"))
	inPKI(t, s, `for n in $(seq 21); do openssl x509 -in ca.crt -outform DER -out ../../site/$n.cer; done`)
	require.Contains(t, rotate(3), "/etc/site cannot be searched for other certificates")
	require.Equal(t, oldKey, nodetest.Text(t, site+"/tls.key"))

	inPKI(t, s, `rm ../../site/*.cer`)
	rotate(3)
	require.NotEqual(t, oldKey, nodetest.Text(t, site+"/tls.key"))
	rotate(0, "--set", "stage=drop")
	require.True(t, clitest.OpenSSLAccepts(t, s.PKI("m1", "ca.crt"), site+"/tls.crt", 100))
}
