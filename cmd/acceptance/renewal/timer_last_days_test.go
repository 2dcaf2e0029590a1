//go:build full

package renewal_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestTimerFailsEveryNightInTheLastDays(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 9*24*time.Hour, func(string) {})
	sent, notify := clitest.NotifyChannel(t)
	metrics := filepath.Join(t.TempDir(), "certbook.prom")
	timer := []string{"run", "--unattended", "--notify", notify, "--metrics", metrics}

	for _, about := range []string{`"about":["failed","renewed"`, `"about":["failed"`, `"about":["failed"`} {
		require.Contains(t, s.Ends(4, append(timer, "--set", "names=[apiserver]")...), "certificates in use on m1, m2, m3 have less than 10d left")
		require.True(t, clitest.OpenSSLAccepts(t, s.PKI("m3", "ca.crt"), s.PKI("m3", "apiserver.crt"), 100))
		require.Contains(t, nodetest.Text(t, sent), about)
		require.Regexp(t, `(?m)^certbook_check_success.* 0$`, nodetest.Text(t, metrics))
		require.NoError(t, os.Remove(sent))
	}
	code, status, _ := clitest.Certbook(t, "status", "--run-dir", s.Runs)
	require.Equal(t, 3, code)
	require.Contains(t, status, "have less than 10d left")
	s.Ends(3, "check")

	s.Ends(0, timer...)
	require.NotContains(t, nodetest.Text(t, sent), `"failed"`)
	require.Regexp(t, `(?m)^certbook_check_success.* 1$`, nodetest.Text(t, metrics))
}

func TestTimerFailsInTheLastDaysOfWhatAProcessStillHolds(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 9*24*time.Hour, func(string) {})
	sent, notify := clitest.NotifyChannel(t)
	timer := []string{"run", "--unattended", "--notify", notify, "--set", "restart=none", "--set", "verify_served=false"}

	for range 2 {
		require.Contains(t, s.Ends(4, timer...), "must be restarted: kube-controller-manager, kube-scheduler")
		require.True(t, clitest.OpenSSLAccepts(t, s.PKI("m3", "ca.crt"), s.PKI("m3", "apiserver.crt"), 100))
		require.Contains(t, nodetest.Text(t, sent), `"about":["failed"`)
		require.NoError(t, os.Remove(sent))
	}
	s.Ends(0, "run", "--unattended") // It restarts them.
	s.Ends(0, timer...)

	s.Ends(0, append(timer, "--set", "force=true")...) // What they hold now lasts a year.
	s.Ends(0, timer...)
	require.NoError(t, os.RemoveAll(filepath.Join(s.Dir, "m2", engine.ReplacedDir)))
	require.Contains(t, s.Ends(3, timer...), "restart kube-scheduler on this host")
}

func TestOnlyProcessesThatNoHookHasRestartedHoldOldCertificates(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 9*24*time.Hour, func(string) {})
	overlay := filepath.Join(s.Dir, "site.yaml")
	nodetest.Put(t, overlay, `{version: 1, name: site, vars: {restart: none, verify_served: false}, insert: [{at: after_host, steps: [
  {id: other, action: run-command, when: host.name == "m1", with: {argv: ['true']}},
  {id: own, when: host.name != "m1", action: restart-container, with: {components: [kube-apiserver, kube-controller-manager, kube-scheduler], force: true}}]}]}`, 0o644)
	require.Contains(t, s.Ends(4, "run", "--unattended", "-f", overlay), "processes on m1 still use old certificates")
}

func TestHeldPlaybookWithoutACheckFailsInTheLastDays(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 9*24*time.Hour, func(string) {})
	playbook, overlay := filepath.Join(s.Dir, "mine.yaml"), filepath.Join(s.Dir, "site.yaml")
	nodetest.Put(t, playbook, "{version: 1, name: mine, plays: [{name: p, hosts: masters, steps: [{id: renew, action: renew-certs}]}]}", 0o644)
	nodetest.Put(t, overlay, "{version: 1, insert: [{at: before_run, steps: [{id: hold, action: postpone, with: {reason: closed}}]}]}", 0o644)
	require.Contains(t, s.Ends(4, "run", playbook, "--unattended", "-f", overlay), "have less than 10d left")

	// Only the run can ask this gate.
	nodetest.Put(t, overlay, `{version: 1, insert: [{at: before_run, steps: [{id: ask, action: run-command, with: {argv: [echo, x], harmless: true}},
  {id: hold, action: postpone, when: steps.ask.stdout contains "x", with: {reason: closed}}]}]}`, 0o644)
	require.Contains(t, s.Ends(4, "run", playbook, "--unattended", "-f", overlay), "have less than 10d left")
}

// A closed gate of the masters also keeps a run from reading the hosts that come after them.
func TestListedCertificateBehindAGateHasLastDays(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*24*time.Hour, func(string) {})
	s.Ends(0, "run", "--yes") // The API server of m3 has an old certificate in memory.
	overlay := filepath.Join(s.Dir, "site.yaml")
	nodetest.Put(t, overlay, `{version: 1, name: site,
  vars: {other_certificates: [{hosts: m1, file: /etc/kubernetes/pki/proxy.crt, key: /etc/kubernetes/pki/proxy.key, ca: ca}]},
  insert: [{at: before_run, steps: [{id: hold, action: postpone, with: {reason: closed}}]}]}`, 0o644)
	for days, code := range map[string]int{"11": 0, "9": 4} {
		inPKI(t, s, `openssl req -new -newkey rsa:2048 -nodes -subj /CN=proxy -keyout proxy.key | openssl x509 -req -days `+days+` -CA ca.crt -CAkey ca.key -out proxy.crt`)
		s.Ends(code, "run", "--unattended", "-f", overlay)
	}
}

func TestCertificatesAreReadAgainAfterAHook(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 9*24*time.Hour, func(string) {})
	overlay, metrics := filepath.Join(s.Dir, "site.yaml"), filepath.Join(t.TempDir(), "certbook.prom")
	status := func() int {
		code, _, _ := clitest.Certbook(t, "status", "--run-dir", s.Runs)
		return code
	}
	inPKI(t, s, "cp front-proxy-client.crt ../../old.crt")

	nodetest.Put(t, overlay, `{version: 1, name: site, insert: [{at: after_host, steps: [
  {id: copy, action: copy-file, with: {src: /etc/kubernetes/pki/ca.crt, dest: /etc/copy.crt}}]}]}`, 0o644)
	s.Ends(0, "run", "--unattended", "-f", overlay, "--metrics", metrics)
	require.Zero(t, status())
	require.Regexp(t, `(?m)^x509_cert_not_after\{host="m1"`, nodetest.Text(t, metrics))
	_, report, _ := clitest.Certbook(t, "report", "-o", "markdown", "--run-dir", s.Runs)
	require.Regexp(t, `(?m)^\| m1 `, report)

	nodetest.Put(t, overlay, `{version: 1, name: site, insert: [{at: after_host, steps: [{id: copy, action: run-command, when: host.name == "m1",
  with: {argv: [cp, `+s.Dir+`/m1/etc/old.crt, `+s.PKI("m1", "front-proxy-client.crt")+`]}}]}]}`, 0o644)
	require.Contains(t, s.Ends(4, "run", "--unattended", "-f", overlay, "--set", "force=true"), "on m1 have less than 10d left: front-proxy-client")
	require.Equal(t, 3, status())
}
