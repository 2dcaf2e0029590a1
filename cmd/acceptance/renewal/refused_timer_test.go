//go:build full

package renewal_test

import (
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestRefusedTimerKeepsDatesAndRecovers has an expired cluster, and a timer with mistakes in its documents.
func TestRefusedTimerKeepsDatesAndRecovers(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, -26*time.Hour, func(root string) { // The sandbox's kubectl would always answer.
		nodetest.Put(t, root+"/usr/local/bin/kubectl", "#!/bin/sh\nopenssl x509 -noout -checkend 0 -in "+root+"/etc/kubernetes/pki/apiserver.crt >&2 &&\n"+
			"exec "+root+"/usr/bin/kubectl \"$@\"\n", 0o755)
	})
	metrics := filepath.Join(s.Dir, "certbook.prom")
	sent, notify := clitest.NotifyChannel(t)
	overlay := func(name, text string) string {
		nodetest.Put(t, filepath.Join(s.Dir, name), "version: 1\n"+text, 0o644)
		return "--overlay=" + filepath.Join(s.Dir, name)
	}
	timer := func(hasExpired string, flags ...string) string {
		t.Helper()
		said := s.Ends(2, append([]string{"run", "--unattended", "--metrics", metrics, "--notify", notify}, flags...)...)
		require.Regexp(t, `(?m)^certbook_check_success\S* 0$`, nodetest.Text(t, metrics))
		require.Regexp(t, `(?m)^x509_cert_not_after\{host="m3".*/apiserver\.crt`, nodetest.Text(t, metrics))
		require.Regexp(t, `(?m)^x509_cert_expired\{host="m3".*/apiserver\.crt.* `+hasExpired+`$`, nodetest.Text(t, metrics))
		return said
	}

	question := overlay("question.yaml", "insert: [{at: before_run, steps: [{id: ask, action: confirm, with: {message: Go}}]}]")
	require.NotContains(t, timer("1", question), "renewed", "auto_recover is not set")
	require.Contains(t, nodetest.Text(t, sent), "nobody can answer the question of the step ask")

	settings := overlay("settings.yaml", "vars: {auto_recover: true, renew_befor: 40d}\nsteps: [{id: unknown, timeout: 1m}]")
	require.Regexp(t, `auto_recover has no effect until this is corrected: \S+/broken.yaml`, timer("1", settings, overlay("broken.yaml", "vars: [")))

	said := timer("0", question, settings, "--set=misspelled=1",
		overlay("hook.yaml", `insert: [{at: after_host, steps: [{id: tell, action: print, with: {message: "${steps.unknown.text}"}}]}]`))
	require.Contains(t, said, "33 certificates")
	require.True(t, clitest.OpenSSLAccepts(t, s.PKI("m3", "ca.crt"), s.PKI("m3", "apiserver.crt"), 300))

	require.NotContains(t, timer("0", question, "--set=auto_recover=true", "--set=force=true"), "renewed", "the cluster works")

	nodetest.Put(t, s.Inventory, "hosts: [", 0o644)
	timer("0")
	require.Regexp(t, `(?m)^certbook_host_checked\{host="m3"\S* 0$`, nodetest.Text(t, metrics))
}
