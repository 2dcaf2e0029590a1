//go:build full

package customizing_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestMistakesAfterARenewalAreRefusedBeforeIt plans steps that follow the changes and restarts of a master.
func TestMistakesAfterARenewalAreRefusedBeforeIt(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 8*24*time.Hour, func(root string) {
		nodetest.Put(t, filepath.Join(root, "etc/site.env"), "password=hunter2\n", 0o600)
	})
	const (
		admin   = "action: copy-file, with: {src: /etc/kubernetes/admin.conf, "
		command = "{id: first, action: run-command, with: {argv: [touch, /made], harmless: true}}, "
		written = "{id: first, action: write-file, with: {dest: /etc/systemd/system/new.service, text: x}}, "
	)
	for _, c := range []struct {
		earlier, step string
		code          int
		says          string
	}{
		{"", admin + "to: controller, dest: x}", 2, "set secret: true"},
		{"", admin + "dest: /x, owner: 'a b'}", 2, "is not USER or USER:GROUP"},
		{command, admin + "to: controller, dest: x, secret: true}", 1, "use --exchange"},
		{"", "when: steps.renew.changed, action: copy-file, with: {src: /etc/site.env, to: controller, dest: x}", 1, "set secret: true"},
		{"", admin + "dest: /x, owner: 'root:no-such-group'}", 1, "no user or group"},
		{"", admin + "dest: x, users: [no-such-user]}", 1, "no user"},
		{"", admin + "dest: /srv}", 1, "FAIL"},
		{"", admin + "dest: /srv/}", 2, "is a directory"},
		{"", "action: copy-file, with: {src: /etc/kubernetes/admin.config, dest: /x}", 1, "has no file"},
		{"", "action: backup-dir, with: {src: /srv/none, dest: /var/backups}", 1, "no directory"},
		{"", "action: restart-service, with: {name: new}", 1, "no unit"},
		{"", "action: renew-certs, with: {names: [apisrver]}", 1, "did you mean"},
		{"", "action: gen-kubeconfig, with: {name: ops, client_name: ops, config: /none}", 1, "no file /none"},

		// An earlier step may create what is missing.
		{command, "action: copy-file, with: {src: /made, dest: /x}", 0, "/x, if needed"},
		{written, "action: restart-service, with: {name: new}", 0, "new, if needed"},
		{"", "when: steps.renew.changed, action: copy-file, with: {src: /none, to: controller, dest: x}", 0,
			"x, depending on step renew"},
		{"", admin + "dest: /x, owner: 'root:0'}", 0, "/x: missing"},
	} {
		overlay := filepath.Join(t.TempDir(), "site.yaml")
		nodetest.Put(t, overlay, "version: 1\ninsert: [{after: healthy_after, steps: ["+c.earlier+"{id: late, "+c.step+"}]}]\n", 0o600)
		require.Contains(t, s.Ends(c.code, "plan", "-f", overlay, "--limit", "m1"), c.says, c.step)
	}
}

func TestSandboxAnswersEverydayQuestions(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 8*24*time.Hour+time.Hour, func(string) {})
	ask := func(argv string) string {
		book := filepath.Join(t.TempDir(), "ask.yaml")
		nodetest.Put(t, book, "version: 1\nname: ask\nplays: [{name: ask, hosts: m1, steps: [{id: ask, action: run-command, "+
			"with: {argv: ["+argv+"], read_only: true, log_output: true, failed_when: 'false'}}]}]\n", 0o600)
		return s.Ends(0, "plan", book, "--run-queries")
	}
	out, err := exec.CommandContext(t.Context(), "openssl", "x509", "-noout", "-enddate", "-in", s.PKI("m1", "apiserver.crt")).Output()
	require.NoError(t, err)
	end, err := time.Parse("notAfter=Jan _2 15:04:05 2006 MST\n", string(out))
	require.NoError(t, err)
	require.NoError(t, os.Remove(s.PKI("m1", "front-proxy-client.crt")))
	dates := ask("kubeadm, certs, check-expiration")
	require.Regexp(t, `apiserver +`+end.Format("Jan 02, 2006 15:04")+` UTC +8d +ca +no\n`, dates)
	require.Contains(t, dates, "!MISSING! front-proxy-client")

	require.NoError(t, os.Remove(filepath.Join(s.Dir, "m3/etc/kubernetes/kubelet.conf")))
	require.Regexp(t, `m2 +Ready +control-plane .*\n +m3 +NotReady`, ask("kubectl, --kubeconfig=/etc/kubernetes/admin.conf, get, nodes"))
	require.Regexp(t, `ask \(m1\): \S+\n`, ask("crictl, ps, -q, --name, scheduler"))
	require.Contains(t, ask("kubectl, get, nodes, -o, json"), "language.md#commands-in-the-sandbox")
}
