//go:build full

package customizing_test

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// runWithExamples runs a command for the first master with all examples of customizations, and
// returns its exit code, its output, and what kubectl and the server were told.
func runWithExamples(t *testing.T, s clitest.Customized, command string, args ...string) (code int, out string, calls []string) {
	t.Helper()
	for _, name := range s.Examples {
		args = append(args, "-f", "../../../playbooks/examples/"+name+"/overlay.yaml")
	}
	cmd := exec.Command("certbook", append([]string{command, "-i", s.Inventory, "--limit", "m1"}, append(args, "-f", s.Site)...)...)
	cmd.Env = s.Env
	text, _ := cmd.CombinedOutput() // the exit code says it
	t.Logf("%s\n%s", cmd, text)
	require.NotContains(t, string(text), "T0KEN", "the address of a webhook may be secret")
	require.NotContains(t, string(text), "has no value")
	file := filepath.Join(s.Dir, "calls")
	data, _ := os.ReadFile(file) // there is none without calls
	require.NoError(t, os.RemoveAll(file))
	return cmd.ProcessState.ExitCode(), string(text), strings.Split(strings.TrimSpace(string(data)), "\n")
}

// TestCustomizations runs the examples that add steps around a renewal, with a failure in
// each of them and in the renewal itself.
func TestCustomizations(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t, "drain", "silence", "notify")
	code, out, calls := runWithExamples(t, s, "plan")
	require.Zero(t, code)
	require.Equal(t, []string{""}, calls, "a plan runs no program of a document, and sends nothing")
	require.Regexp(t, `(?m)^  run +kubectl .* drain `, out)
	require.Regexp(t, `(?m)^  send +POST 127\.0\.0\.1:`, out)

	// The maintenance window is closed: nothing is done, and that is no failure.
	for reason, at := range map[string]string{
		"the maintenance window opens next on Fri 2026-01-09 22:00 CET": "2026-01-05 12:00",
		"the maintenance window opens next on Fri 2026-01-16 22:00 CET": "2026-01-11 03:00",
	} {
		code, out, _ = runWithExamples(t, s, "plan", "-f", windowExample, "--set", "at="+at)
		require.Zero(t, code)
		require.Contains(t, out, reason+"\n")
	}
	code, out, calls = runWithExamples(t, s, "run", append(closedWindow(t), "--yes")...)
	require.Equal(t, 3, code)
	require.Contains(t, out, "\n  not now  the maintenance window opens next on ")
	require.Contains(t, out, "\nnext: when nothing holds it back any more, repeat the run: certbook run renew -i ")
	require.Contains(t, out, "\nnext: or, if it cannot wait for the window: certbook run renew --set ignore_window=true -i ")
	require.Equal(t, []string{""}, calls)

	// A preview of a time at which it is open does not get into a real run.
	preview := []string{"-f", windowExample, "--set", "at=2026-01-18 03:00"}
	_, out, _ = runWithExamples(t, s, "plan", preview...)
	require.Contains(t, out, "To do this when the window is open:\n  certbook run -i ")
	require.NotContains(t, out, "at=2026")
	for command, flag := range map[string]string{"run": "--yes", "plan": "--out=" + s.Dir + "/preview.json"} {
		code, out, calls = runWithExamples(t, s, command, append(preview, flag)...)
		require.Equal(t, 2, code)
		require.Regexp(t, "only a plan can preview|is a preview", out)
		require.Equal(t, []string{""}, calls)
	}
	require.NoFileExists(t, s.Dir+"/preview.json")
	code, out, _ = runWithExamples(t, s, "run", append(closedWindow(t), "--yes", "--set", "ignore_window=soon")...)
	require.Equal(t, 2, code)
	require.Contains(t, out, "true or false")

	// The node cannot be drained: nothing is renewed.
	s.Breaks(t, "drain", true)
	code, out, calls = runWithExamples(t, s, "run", "--yes")
	require.Equal(t, 1, code)
	require.Contains(t, out, "m1: drain: kubectl ")
	require.Equal(t, []string{"drain m1", "uncordon m1", "renew has failed on m1"}, calls)
	s.Breaks(t, "drain", false)

	// The renewal fails: it is rolled back, and everything else is cleaned up all the same.
	fails := filepath.Join(t.TempDir(), "fails.yaml")
	require.NoError(t, os.WriteFile(fails, []byte("version: 1\nname: fails\ninsert: [{after: verify, steps: [{id: fails, action: assert, with: {that: false, message: injected}}]}]\n"), 0o600))
	code, out, calls = runWithExamples(t, s, "run", "--yes", "-f", fails)
	require.Equal(t, 1, code, "no command or request spoils the rollback")
	require.Contains(t, out, "m1: fails: injected\n")
	require.Equal(t, []string{"drain m1", "silence m1 for 4h0m0s", "uncordon m1", "DELETE /api/v2/silence/1-2", "renew has failed on m1"}, calls)

	// Nobody answers the webhook: that is reported, and the renewal stands.
	s.Breaks(t, "chat", true)
	code, out, calls = runWithExamples(t, s, "run", append(closedWindow(t), "--yes", "--set", "ignore_window=true")...)
	require.Equal(t, 3, code)
	require.Contains(t, out, "the maintenance window is closed, but ignore_window lets this run go ahead")
	require.Contains(t, out, "m1: step tell has failed: POST 127.0.0.1:")
	require.Equal(t, []string{"drain m1", "silence m1 for 4h0m0s", "uncordon m1", "DELETE /api/v2/silence/1-2", "renew has changed m1"}, calls)

	code, _, calls = runWithExamples(t, s, "run", "--yes")
	require.Zero(t, code)
	require.Equal(t, []string{""}, calls, "nothing is due")
}

// TestCustomizationsOfPrograms runs an overlay that writes a file and reloads
// two services. The second one fails, and everything is rolled back.
func TestCustomizationsOfPrograms(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	s.Program(t, "systemctl", `
[ "$1" = reload ] || exec "${0%/local/bin/*}/bin/systemctl" "$@"
note "reload $3"
[ ! -e "$dir/no-$3" ] || [ "$(cat "$dir/m1/etc/haproxy/haproxy.cfg")" = old ]`)
	nodetest.Put(t, s.Site, `version: 1
name: site
insert:
  - after: verify
    steps:
      - {id: configure, action: write-file, with: {text: {include: haproxy.cfg}, dest: /etc/haproxy/haproxy.cfg}}
      - {id: reload, action: restart-service, each: [haproxy, keepalived], when: steps.renew.changed, with: {name: "${item}", reload: true}}
`, 0o600)
	const template = "listen kubernetes\n  bind *:8443\n  server ${host.name} ${host.addr}:6443 check\n"
	nodetest.Put(t, filepath.Join(s.Dir, "haproxy.cfg"), template, 0o600)
	config := filepath.Join(s.Dir, "m1/etc/haproxy/haproxy.cfg")
	nodetest.Put(t, config, "old", 0o644)

	code, out, _ := runWithExamples(t, s, "plan")
	require.Zero(t, code)
	require.Contains(t, out, "write    /etc/haproxy/haproxy.cfg: different\n")
	require.Contains(t, out, "  haproxy, depending on step renew\n")

	s.Breaks(t, "keepalived", true)
	code, out, calls := runWithExamples(t, s, "run", "--yes")
	require.Equal(t, 1, code)
	require.Contains(t, out, "m1: reload (keepalived): systemctl reload -- keepalived: exit status 1")
	require.Equal(t, []string{"reload haproxy", "reload keepalived", "reload haproxy", "reload keepalived"}, calls)
	require.Equal(t, "old", nodetest.Text(t, config))

	s.Breaks(t, "keepalived", false)
	code, _, calls = runWithExamples(t, s, "run", "--yes")
	require.Zero(t, code)
	require.Equal(t, []string{"reload haproxy", "reload keepalived"}, calls)
	require.Regexp(t, `(?m)^  server m1 \S+:6443 check$`, nodetest.Text(t, config))
}

// withHSM returns a sandbox whose CAs have their keys in SoftHSM, with a wrong PIN, and a function that
// runs a program with access to it.
func withHSM(t *testing.T) (clitest.Customized, func(string, ...string)) {
	t.Helper()
	hosttest.Needs(t, "softhsm2-util")
	if out, err := exec.Command("openssl", "engine", "pkcs11").CombinedOutput(); err != nil {
		require.Empty(t, os.Getenv("CI"), "%s", out)
		t.Skip("openssl has no engine pkcs11")
	}
	s := clitest.NewCustomized(t, "hsm")
	hsm, home, requests := filepath.Join(s.Dir, "hsm"), filepath.Join(s.Dir, "home"), filepath.Join(s.Dir, "requests")
	s.Env = append(s.Env, "HOME="+home)
	nodetest.Put(t, home+"/.config/softhsm2/softhsm2.conf", "directories.tokendir = "+hsm+"\n", 0o600)
	nodetest.Put(t, s.Site, "version: 1\nname: site\nvars: {hsm: "+hsm+", exchange: "+requests+"}\n", 0o600)
	nodetest.Put(t, hsm+"/pin", "wrong", 0o600)
	command := func(name string, args ...string) {
		cmd := exec.Command(name, args...)
		cmd.Env = s.Env
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	command("softhsm2-util", "--init-token", "--free", "--label", "certbook", "--pin", "1234", "--so-pin", "1234")
	pki := filepath.Join(s.Dir, "m1/etc/kubernetes/pki")
	for label, file := range map[string]string{"ca": "/ca", "etcd-ca": "/etcd/ca", "front-proxy-ca": "/front-proxy-ca"} {
		nodetest.Put(t, filepath.Join(hsm, label+".crt"), nodetest.Text(t, pki+file+".crt"), 0o600)
		command("openssl", "pkcs8", "-topk8", "-nocrypt", "-in", pki+file+".key", "-out", hsm+"/key")
		command("softhsm2-util", "--import", hsm+"/key", "--token", "certbook", "--label", label, "--id", fmt.Sprintf("%x", label), "--pin", "1234")
		require.NoError(t, errors.Join(os.Remove(hsm+"/key"), os.Remove(pki+file+".key")))
	}
	// Without ca.key, kube-controller-manager only starts if it is told to sign nothing.
	manifest := filepath.Join(s.Dir, "m1/etc/kubernetes/manifests/kube-controller-manager.yaml")
	signingFiles := regexp.MustCompile(`(--cluster-signing-\w+-file=).*`)
	nodetest.Put(t, manifest, signingFiles.ReplaceAllString(nodetest.Text(t, manifest), "$1"), 0o600)
	return s, command
}

// TestCustomizationsOfHSM runs the example that has the keys of the CAs in a PKCS#11 token, here of
// SoftHSM. At first its PIN is wrong.
func TestCustomizationsOfHSM(t *testing.T) {
	t.Parallel()
	s, command := withHSM(t)
	hsm, requests, pki := s.Dir+"/hsm", s.Dir+"/requests", s.Dir+"/m1/etc/kubernetes/pki"
	old := nodetest.Text(t, pki+"/apiserver.crt")

	code, out, _ := runWithExamples(t, s, "plan")
	require.Zero(t, code)
	require.Regexp(t, `  sh -s .* \(on controller\), depending on step m1/requests\n`, out)
	code, out, _ = runWithExamples(t, s, "run", "--yes")
	require.Equal(t, 1, code)
	require.Contains(t, out, "m1: sign on controller: sh ...: exit status")
	require.Equal(t, old, nodetest.Text(t, pki+"/apiserver.crt"))

	nodetest.Put(t, hsm+"/pin", "1234\n", 0o600)
	code, _, _ = runWithExamples(t, s, "run", "--yes")
	require.Zero(t, code)
	require.NotEqual(t, old, nodetest.Text(t, pki+"/apiserver.crt"))
	code, out, _ = runWithExamples(t, s, "run", "--yes")
	require.Zero(t, code)
	require.Contains(t, out, "nothing to change")

	// A master that asks for a CA gets another certificate.
	command("openssl", "req", "-new", "-newkey", "rsa:2048", "-nodes", "-keyout", os.DevNull, "-subj", "/CN=evil", "-addext", "basicConstraints=critical,CA:TRUE", "-out", requests+"/m1/evil.csr")
	text, err := os.ReadFile("../../../playbooks/examples/hsm/overlay.yaml")
	require.NoError(t, err)
	overlay, err := schema.ParseOverlay(&schema.Source{Name: "overlay.yaml", Data: text})
	require.NoError(t, err)
	nodetest.Put(t, hsm+"/sign.sh", overlay.Insert[0].Steps[0].With["stdin"].Node.Value, 0o600)
	command("sh", hsm+"/sign.sh", requests, hsm, "m1/evil")
	signed, _ := pem.Decode([]byte(nodetest.Text(t, requests+"/m1/evil.crt")))
	certificate, err := x509.ParseCertificate(signed.Bytes)
	require.NoError(t, err)
	require.True(t, certificate.BasicConstraintsValid && !certificate.IsCA)
}

// TestHSMSignsForAllMastersInTurn has three masters ask for a certificate. A token may lock itself after three wrong PINs.
func TestHSMSignsForAllMastersInTurn(t *testing.T) {
	t.Parallel()
	s, _ := withHSM(t)
	const key, certificate = "/etc/kubernetes/pki/front-proxy-ca.key", "/etc/kubernetes/pki/front-proxy-client.crt"
	require.NoError(t, errors.Join(os.Remove(s.Dir+"/m2"+key), os.Remove(s.Dir+"/m3"+key)))
	openssl, err := exec.LookPath("openssl")
	require.NoError(t, err)
	nodetest.Put(t, s.Dir+"/spy/openssl", fmt.Sprintf(`#!/bin/sh
case $* in *pkcs11*) ;; *) exec %[1]s "$@" ;; esac
echo begin >>%[2]s/calls
%[1]s "$@" && echo end >>%[2]s/calls
`, openssl, s.Dir), 0o755)
	s.Env = append(s.Env, "PATH="+s.Dir+"/spy:"+os.Getenv("PATH"))
	run := []string{
		"certbook", "run", "--yes", "-i", s.Inventory, "--set", "names=[front-proxy-client]",
		"-f", "../../../playbooks/examples/hsm/overlay.yaml", "-f", s.Site,
	}
	s.Exits(t, 1, run...)
	require.Equal(t, []string{"begin"}, s.Told(t), "the wrong PIN is tried once")

	old := nodetest.Text(t, s.Dir+"/m3"+certificate)
	nodetest.Put(t, s.Dir+"/hsm/pin", "1234", 0o600)
	s.Exits(t, 3, run...) // The other certificates are still due.
	require.Equal(t, []string{"begin", "end", "begin", "end", "begin", "end"}, s.Told(t))
	require.NotEqual(t, old, nodetest.Text(t, s.Dir+"/m3"+certificate))
}

// backupUnit is a systemctl that also knows the unit cluster-backup.
const backupUnit = `
case "$*" in *cluster-backup*) ;; *) exec "${0%/local/bin/*}/bin/systemctl" "$@" ;; esac
if [ "$1" = restart ]; then
	note restart
	[ ! -e "$dir/no-restart" ] && sed 's/\.//; s/ .*/0000/' /proc/uptime >"$dir/unit"
	exit
fi
printf 'LoadState=loaded\nActiveState=active\nExecMainStartTimestampMonotonic=%s\n' "$(cat "$dir/unit")"`

// watchSecret is a kubectl that notes each change of the Secret of the example etcd-secret, and keeps its data in the file "secret".
const watchSecret = `
case "$4 $*" in
patch*/undo/*) note restore ;;
patch*) note apply; [ ! -e "$dir/no-apply" ] || exit 1 ;;
esac
"${0%/local/bin/*}/bin/kubectl" "$@" || exit
[ "$4" != patch ] || sed -n '/"data"/,/}/p' "$dir` + secretObject + `" | tr -d ' \n' >"$dir/secret"`

const (
	secretObject = "/objects/secret.monitoring.etcd-client.json"
	oldData      = `"data":{"tls.crt":"b2xk"},`
	oldSecret    = `{"apiVersion":"v1",` + oldData + `"kind":"Secret","metadata":{"name":"etcd-client","namespace":"monitoring"}}`
)

// TestCustomizationsOfCopies runs the examples that bring renewed certificates to others: to a
// Secret in the cluster, to a unit of the master, and to a host that is no master.
func TestCustomizationsOfCopies(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t, "etcd-secret", "restart-unit", "etcd-copy")
	s.Program(t, "kubectl", watchSecret)
	s.Program(t, "systemctl", backupUnit)
	prometheus, copies := filepath.Join(s.Dir, "prometheus"), filepath.Join(s.Dir, "copies")
	for file, text := range map[string]string{
		s.Dir + "/secret":    oldData,
		s.Dir + secretObject: oldSecret,
		s.Dir + "/unit":      "1",
		prometheus + "/etc/prometheus/etcd-client.crt": "old",
		s.Site:      "version: 1\nname: site\nvars: {copies: " + copies + "}\nsteps: [{id: etcd_secret, retry: null}]\n",
		s.Inventory: strings.NewReplacer("groups:\n", "  prometheus: {connection: local, root: "+prometheus+"}\ngroups:\n  monitoring: {hosts: [prometheus]}\n").Replace(nodetest.Text(t, s.Inventory)),
	} {
		nodetest.Put(t, file, text, 0o600)
	}
	run := func(args ...string) (code int, out string, calls []string) {
		return runWithExamples(t, s, "run", append([]string{"--yes", "--limit", "m1,prometheus", "--exchange", copies}, args...)...)
	}
	code, out, calls := runWithExamples(t, s, "plan", "--exchange", copies)
	require.Zero(t, code)
	require.Contains(t, out, "Secret monitoring/etcd-client: older than /etc/kubernetes/pki/etcd/healthcheck-client.crt will be\n")
	require.Contains(t, out, "cluster-backup: older than /etc/kubernetes/admin.conf\n")
	require.Equal(t, []string{""}, calls)

	// The renewal fails: the Secret is restored, and the unit reads the old admin.conf again.
	fails := filepath.Join(t.TempDir(), "fails.yaml")
	require.NoError(t, os.WriteFile(fails, []byte("version: 1\nname: fails\ninsert: [{after: result, steps: [{id: fails, action: assert, with: {that: false, message: injected}}]}]\n"), 0o600))
	code, _, calls = run("-f", fails)
	require.Equal(t, 1, code)
	require.Equal(t, []string{"restart", "apply", "restore", "restart"}, calls)
	require.Equal(t, oldData, nodetest.Text(t, s.Dir+"/secret"))

	// Nobody takes the new certificate: the renewal stands, and each failure is reported.
	s.Breaks(t, "apply", true)
	s.Breaks(t, "restart", true)
	key := prometheus + "/etc/prometheus/etcd-client.key"
	require.NoError(t, os.Mkdir(key, 0o755))
	code, out, _ = run()
	require.Equal(t, 5, code, "m1 is renewed, and prometheus has the old certificate")
	require.Contains(t, out, "m1: step etcd_secret has failed: ")
	require.Contains(t, out, "m1: step unit has failed: ")
	require.Contains(t, out, "prometheus: deliver_key: ")
	require.Equal(t, "old", nodetest.Text(t, prometheus+"/etc/prometheus/etcd-client.crt"), "without its key it is of no use")

	// The next run renews nothing, and does what is left.
	s.Breaks(t, "apply", false)
	s.Breaks(t, "restart", false)
	require.NoError(t, os.Remove(key))
	code, _, calls = run()
	require.Zero(t, code)
	require.Equal(t, []string{"restart", "apply"}, calls)
	renewed := nodetest.Text(t, s.Dir+"/m1/etc/kubernetes/pki/etcd/healthcheck-client.key")
	require.Equal(t, renewed, nodetest.Text(t, key))
	require.Contains(t, nodetest.Text(t, s.Dir+"/secret"), base64.StdEncoding.EncodeToString([]byte(renewed)))
	code, _, calls = run()
	require.Zero(t, code)
	require.Equal(t, []string{""}, calls)
}

// saveSnapshot is a function for the kubectl of a master. It writes the file that its last argument names.
const saveSnapshot = `
save_snapshot() {
	for last; do :; done
	file=${0%/usr/local/bin/*}$last
	mkdir -p "${file%/*}" && echo snapshot >"$file"
}`

// TestCustomizationsOfRunbooks runs the examples that come from public runbooks, with a failure
// in each of them.
func TestCustomizationsOfRunbooks(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t, "change-request", "etcd-snapshot", "load-balancer", "admin-kubeconfig")
	s.Program(t, "kubectl", saveSnapshot+`
case "$4" in etcd-*) ;; *) exec "${0%/local/bin/*}/bin/kubectl" "$@" ;; esac
for last; do :; done
note "$4 saves $last"
[ ! -e "$dir/no-snapshot" ] || exit 1
[ -e "$dir/no-mount" ] || save_snapshot "$@"`)
	s.Program(t, "crictl", `
for last; do :; done
if [ -e "$dir/no-vip" ] && grep -qs kube-vip "$dir/m1/run/demo/containers/$last.json"; then rm "$dir/no-vip"; exit 1; fi
exec "${0%/local/bin/*}/bin/crictl" "$@"`)
	bastion, copies, m1 := filepath.Join(s.Dir, "bastion"), filepath.Join(s.Dir, "copies"), filepath.Join(s.Dir, "m1")
	nodetest.Put(t, bastion+"/usr/bin/getent", nodetest.Text(t, m1+"/usr/bin/getent"), 0o755) // its root is this user
	const admin, home = "/etc/kubernetes/admin.conf", "/root/.kube/config"
	for file, text := range map[string]string{
		bastion + home: strings.ReplaceAll(nodetest.Text(t, m1+admin), "kubernetes-admin", "somebody"),
		m1 + "/etc/kubernetes/manifests/kube-vip.yaml": clitest.KubeVIP,
		s.Site:      fmt.Sprintf("version: 1\nname: site\nvars: {haproxy: %q, servicenow: %[1]q, copies: %q, admins: [root]}\nsteps: [{id: return, retry: null}, {id: snapshot, retry: null}]\n", s.Server, copies),
		s.Inventory: strings.Replace(nodetest.Text(t, s.Inventory), "groups:\n", "  bastion: {connection: local, root: "+bastion+"}\ngroups:\n  admins: {hosts: [bastion]}\n", 1),
	} {
		nodetest.Put(t, file, text, 0o600)
	}
	vip := func() string { // the file with its container's ID
		out, _ := exec.Command("grep", "-rl", "kube-vip", m1+"/run/demo/containers").Output() // while it restarts there is none
		return string(out)
	}
	require.Eventually(t, func() bool { return vip() != "" }, time.Minute, 50*time.Millisecond)
	old := vip()
	run := func(args ...string) (code int, out string, calls []string) {
		return runWithExamples(t, s, "run", append([]string{"--yes", "--limit", "m1,bastion", "--exchange", copies}, args...)...)
	}
	code, out, calls := runWithExamples(t, s, "plan", "--exchange", copies)
	require.Zero(t, code)
	require.Contains(t, out, "kube-controller-manager, kube-scheduler, kube-vip: new certificates are read only at startup\n")
	require.Equal(t, []string{""}, calls)

	// Nobody has approved the change, the given one does not exist, or ServiceNow returns all of them.
	for _, change := range []string{"none", "CHG1", "invalid"} {
		code, out, calls = run("--set", "change="+change)
		require.Equal(t, 3, code)
		require.Contains(t, out, "the change request '"+change+"' is not in the state Implement; ")
		require.Equal(t, []string{"change " + change + " as certbook secret"}, calls)
	}

	// etcd saves no snapshot: nothing is renewed.
	approved, snapshot := "change CHG2 as certbook secret", "etcd-m1 saves /var/lib/etcd/before-renewal.db"
	drain, ready := "load balancer: drain as admin secret", "load balancer: ready as admin secret"
	s.Breaks(t, "snapshot", true)
	code, _, calls = run("--set", "change=CHG2")
	require.Equal(t, 1, code)
	require.Equal(t, []string{approved, snapshot}, calls)
	s.Breaks(t, "snapshot", false)

	// etcd has another data directory, so the snapshot stays in its container. The master only has that of last year.
	s.Breaks(t, "mount", true)
	stale, lastYear := m1+"/var/lib/etcd/before-renewal.db", time.Now().AddDate(-1, 0, 0)
	nodetest.Put(t, stale, "snapshot", 0o600)
	require.NoError(t, os.Chtimes(stale, lastYear, lastYear))
	code, out, calls = run("--set", "change=CHG2")
	require.Equal(t, 1, code)
	require.Contains(t, out, "the master has no new /var/lib/etcd/before-renewal.db; ")
	require.Equal(t, []string{approved, snapshot}, calls)
	s.Breaks(t, "mount", false)
	require.Equal(t, old, vip())

	// kube-vip does not restart: the master is rolled back, and returns to the load balancer.
	s.Breaks(t, "vip", true)
	code, out, calls = run("--set", "change=CHG2")
	require.Equal(t, 1, code)
	require.Contains(t, out, "m1: restart: kube-vip: ")
	require.Equal(t, []string{approved, snapshot, drain, ready}, calls)

	// The kubeconfig on the bastion is for another cluster: it stays, and the renewal stands.
	config := nodetest.Text(t, bastion+home)
	nodetest.Put(t, bastion+home, "kind: Config\nusers: []\n", 0o600)
	old = vip()
	code, out, _ = run("--set", "change=CHG2")
	require.Equal(t, 5, code, "m1 is renewed, and the bastion has the old certificate")
	require.Contains(t, out, "bastion: admin_kubeconfigs: ")
	require.NotEqual(t, old, vip())

	// The next run renews nothing, and does what is left.
	nodetest.Put(t, bastion+home, config, 0o600)
	code, _, calls = run()
	require.Zero(t, code)
	require.Equal(t, []string{""}, calls)
	require.Equal(t, strings.ReplaceAll(nodetest.Text(t, m1+admin), "kubernetes-admin", "somebody"), nodetest.Text(t, bastion+home))

	// A forced renewal is a change like any other.
	code, _, calls = run("--set", "force=true", "--set", "change=CHG2")
	require.Zero(t, code)
	require.Equal(t, []string{approved, snapshot, drain, ready}, calls)

	// The load balancer fails: nothing is renewed.
	old = vip()
	s.Breaks(t, "haproxy", true)
	code, out, calls = run("--set", "force=true", "--set", "change=CHG2")
	require.Equal(t, 5, code, "the master may have left the load balancer")
	require.Contains(t, out, "m1: leave: PUT 127.0.0.1:")
	require.Equal(t, []string{approved, snapshot, drain, ready}, calls)
	s.Breaks(t, "haproxy", false)
	require.Equal(t, old, vip())

	// No new run begins while the master may be out of the load balancer.
	code, out, calls = run("--set", "force=true", "--set", "change=CHG2")
	require.Equal(t, 1, code)
	require.Regexp(t, "the cleanup hook return (failed|did not finish) on m1", out)
	require.Equal(t, []string{""}, calls)
	code, out, _ = runWithExamples(t, s, "plan", "--exchange", copies, "--set", "force=true", "--set", "change=CHG2")
	require.Equal(t, 1, code)
	require.Contains(t, out, "no new run begins until the cleanup is done")
	require.NotContains(t, out, "To do this")
}
