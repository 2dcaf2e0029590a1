//go:build full

package renewal_test

import (
	"crypto"
	"crypto/tls"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/schema/advice"
)

func TestResumeLearnsFromAFailedStart(t *testing.T) {
	t.Parallel()
	s, _ := withSiteConfig(t, 24*time.Hour, "kube-controller-manager", "--leader-migration-config")
	for _, host := range []string{"m1", "m3"} {
		nodetest.Put(t, s.Dir+"/"+host+"/etc/site.yaml", siteConfig+" # of "+host, 0o600)
	}
	// The sandbox does not read that config, so a wrong key stands in for the mistake in it.
	kubeconfig := s.Dir + "/m1/etc/kubernetes/controller-manager.conf"
	working := nodetest.Text(t, kubeconfig)
	nodetest.Put(t, kubeconfig, regexp.MustCompile(`key-data: .*`).ReplaceAllString(working, "key-data: AAAA"), 0o600)
	own := filepath.Join(t.TempDir(), "own.yaml")
	nodetest.Put(t, own, `{version: 1, name: own, plays: [{name: own, hosts: masters, serial: 1, steps: [
  {id: restart, action: restart-container, with: {components: [kube-controller-manager], force: true, wait: 8s}}]}]}`, 0o600)
	require.Contains(t, s.Ends(5, "run", own, "--yes"), "could not be rolled back", "the component is still down")

	nodetest.Put(t, kubeconfig, working, 0o600)
	code, _, refused := clitest.Certbook(t, "resume", "--yes", "--run-dir", s.Runs)
	require.NotZero(t, code)
	require.Contains(t, refused, "certbook: m3: restart: kube-controller-manager would not start again, "+
		"because it has failed to start on m1 after a change of /etc/site.yaml")
	for _, command := range [][]string{{"plan", own, "--run-dir", s.Runs}, {"run", own, "--yes", "--break-lock", "--limit", "m3"}} {
		require.Contains(t, s.Ends(1, command...), "it has failed to start on m1")
	}
	advised := regexp.MustCompile(`begins at the first step: certbook (.*)`).FindStringSubmatch(refused)
	require.NotNil(t, advised, refused)
	code, _, _ = clitest.Certbook(t, append(advice.Words(advised[1]).List(), "--yes")...)
	require.Zero(t, code)

	nodetest.Put(t, s.Dir+"/m3/etc/site.yaml", siteConfig+" # a later edit", 0o600)
	s.Ends(0, "plan", own, "--run-dir", s.Runs)
}

// inPKI runs a script in the certificates directory of m1.
func inPKI(t *testing.T, s clitest.Sandbox, script string) {
	t.Helper()
	shell := exec.CommandContext(t.Context(), "sh", "-ec", script)
	shell.Dir = s.Dir + "/m1/etc/kubernetes/pki"
	out, err := shell.CombinedOutput()
	require.NoError(t, err, string(out))
}

func TestAdvisedEntryRenewsACertificateOfTheClusterCA(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*24*time.Hour, func(string) {})
	pki := s.Dir + "/m1/etc/kubernetes/pki/"
	ca, err := tls.LoadX509KeyPair(pki+"ca.crt", pki+"ca.key")
	require.NoError(t, err)
	due := kubetest.Leaf(t, "agent")
	due.NotBefore, due.NotAfter = time.Now().AddDate(-1, 0, 0), time.Now().AddDate(0, 0, 5)
	pair := kubetest.Issue(t, kubetest.Signer{Cert: ca.Leaf, Key: ca.PrivateKey.(crypto.Signer)}, due)
	nodetest.Put(t, pki+"apart.crt", string(pair.PEM()), 0o600)
	nodetest.Put(t, pki+"apart.key", string(pair.KeyPEM(t)), 0o600)
	inPKI(t, s, "cat apart.crt apart.key >joined.crt")
	entries := regexp.MustCompile(`\{hosts: m1, .*\}`).FindAllString(s.Ends(3, "check"), -1)
	entries = slices.Compact(slices.Sorted(slices.Values(entries)))
	require.Len(t, entries, 2)
	vars := "\nvars: {other_certificates: [" + strings.Join(entries, ", ") + "]}\n"
	nodetest.Put(t, s.Inventory, nodetest.Text(t, s.Inventory)+vars, 0o600)
	s.Ends(0, "run", "--yes")
	inPKI(t, s, `for file in apart.crt joined.crt; do openssl verify -CAfile ca.crt $file; openssl x509 -in $file -checkend 9000000; done`)
}

// TestKeyOfAnUnknownTypeIsLeftAlone uses Ed448, which Go does not know either. ML-DSA would need OpenSSL 3.5.
func TestKeyOfAnUnknownTypeIsLeftAlone(t *testing.T) {
	t.Parallel()
	for name, newCA := range map[string]string{
		"a certificate": "",
		"its CA too": `openssl req -x509 -newkey ed448 -nodes -subj /CN=front-proxy-ca -days 3000 \
  -keyout front-proxy-ca.key -out front-proxy-ca.crt`,
	} {
		s := clitest.NewSandbox(t, 300*24*time.Hour, func(string) {})
		inPKI(t, s, newCA+`
openssl req -new -newkey ed448 -nodes -subj /CN=front-proxy-client -keyout front-proxy-client.key |
  openssl x509 -req -days 300 -CA front-proxy-ca.crt -CAkey front-proxy-ca.key -set_serial 7 -out front-proxy-client.crt
for host in m2 m3; do cp front-proxy-* ../../../../$host/etc/kubernetes/pki; done`)
		before := s.KubernetesFiles()
		for _, command := range [][]string{{"run", "--yes"}, {"check"}, {"repair", "--yes", "--run-dir", s.Runs}} {
			require.Contains(t, s.Ends(3, command...), "which are not checked: front-proxy-client", name)
		}
		clitest.Certbook(t, "run", "restore-ca", "--yes", "-i", s.Inventory, "--run-dir", s.Runs)
		require.Contains(t, s.Ends(1, "run", "--yes", "--set", "force=true"), "has a key of an unknown type", name)
		require.Equal(t, before, s.KubernetesFiles(), name)
	}
}
