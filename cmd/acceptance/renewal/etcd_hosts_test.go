package renewal_test

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// splitSandbox is a sandbox with an external etcd. m1 is its master, and m2 and m3 are its etcd hosts. As on
// kubernetes.io, only one of those has the key of etcd's CA, and that is m3.
type splitSandbox struct{ clitest.Sandbox }

// newSplitSandbox starts it. The API server has the given endpoints, or else those of the two members.
func newSplitSandbox(t *testing.T, validFor time.Duration, endpoints ...string) splitSandbox {
	t.Helper()
	s := splitSandbox{clitest.NewSandbox(t, validFor, func(root string) {
		if filepath.Base(root) == "m1" {
			pointToEtcd(t, filepath.Dir(root), endpoints)
		}
	})}
	s.remove("m1", "etc/kubernetes/manifests/etcd.yaml", "etc/kubernetes/pki/etcd/[hps]*", "etc/kubernetes/pki/etcd/ca.key")
	s.remove("m2", "etc/kubernetes/pki/etcd/ca.key")
	for _, member := range []string{"m2", "m3"} {
		s.remove(member, "etc/kubernetes/manifests/kube-*", "etc/kubernetes/*.conf", "etc/kubernetes/pki/*.*", "var/lib/kubelet/pki/kubelet-client*")
	}
	s.setGroups("masters: {hosts: [m1]}, etcd: {hosts: [m2, m3]}")
	return s
}

// pointToEtcd gives the API server of m1 other endpoints. The simulated server only uses the last flag, which has no TLS.
// So it goes on working when certificates expire, as a real one does with its open connections.
func pointToEtcd(t *testing.T, dir string, endpoints []string) {
	t.Helper()
	flag := func(host, name string) string {
		manifest := nodetest.Text(t, filepath.Join(dir, host, "etc/kubernetes/manifests/etcd.yaml"))
		return regexp.MustCompile(`--` + name + `=(\S+)`).FindStringSubmatch(manifest)[1]
	}
	if endpoints == nil {
		endpoints = []string{flag("m2", "listen-client-urls"), flag("m3", "listen-client-urls")}
	}
	file := filepath.Join(dir, "m1/etc/kubernetes/manifests/kube-apiserver.yaml")
	flags := "--etcd-servers=" + strings.Join(endpoints, ",") + "\n    - --etcd-servers=" + flag("m3", "listen-metrics-urls")
	nodetest.Put(t, file, regexp.MustCompile(`--etcd-servers=\S+`).ReplaceAllString(nodetest.Text(t, file), flags), 0o644)
}

func (s splitSandbox) remove(host string, patterns ...string) {
	s.Helper()
	for _, pattern := range patterns {
		files, err := filepath.Glob(filepath.Join(s.Dir, host, pattern))
		require.NoError(s, err)
		for _, file := range files {
			require.NoError(s, os.Remove(file))
		}
	}
}

// setGroups writes the inventory. It also has the host gone, which cannot be reached.
func (s splitSandbox) setGroups(groups string) {
	s.Helper()
	text := "version: 1\nvars: {exchange: " + filepath.Join(s.Dir, "requests") + "}\ngroups: {" + groups + "}\nhosts:\n  gone: {address: 127.0.0.1, ssh: {port: 1}}\n"
	for _, host := range clitest.SandboxMasters {
		text += fmt.Sprintf("  %s: {connection: local, root: %q}\n", host, filepath.Join(s.Dir, host))
	}
	nodetest.Put(s.T, s.Inventory, text, 0o600)
}

// ends is [clitest.Sandbox.Ends] with the run directory for every command. The simulated members miss the one of m1, so
// external-etcd goes without its gate.
func (s splitSandbox) ends(want int, args ...string) string {
	s.Helper()
	if slices.Contains(args, "external-etcd") {
		args = append(args, clitest.Overlay(s.T, "- {id: etcd_gate, off: two members}\n")...)
	}
	code, stdout, stderr := clitest.Certbook(s.T, append(args, "-i", s.Inventory, "--run-dir", s.Runs)...)
	require.Equal(s, want, code, stdout+stderr)
	return stdout + stderr
}

// lasts asks openssl whether etcd's CA has signed a certificate of a host, and whether that has 100 days left.
func (s splitSandbox) lasts(host, file string) bool {
	s.Helper()
	return clitest.OpenSSLAccepts(s.T, s.PKI("m3", "etcd/ca.crt"), s.PKI(host, file), 100)
}

// expire signs certificates of a host again, so that they ended yesterday.
func (s splitSandbox) expire(host string, names ...string) {
	s.Helper()
	s.leaveDays(-1, host, names...)
}

// leaveDays signs certificates of a host again, so that they have so many days left of a year.
func (s splitSandbox) leaveDays(days int, host string, names ...string) {
	s.Helper()
	load := func(host, name string) kubetest.Signer {
		pair, err := tls.LoadX509KeyPair(s.PKI(host, name+".crt"), s.PKI(host, name+".key"))
		require.NoError(s, err)
		return kubetest.Signer{Cert: pair.Leaf, Key: pair.PrivateKey.(crypto.Signer)}
	}
	ca := load("m3", "etcd/ca")
	for _, name := range names {
		old := load(host, name)
		old.Cert.NotBefore, old.Cert.NotAfter = time.Now().AddDate(-1, 0, days), time.Now().AddDate(0, 0, days)
		nodetest.Put(s.T, s.PKI(host, name+".crt"), string(kubetest.Sign(s.T, old.Cert, &ca, old.Key).PEM()), 0o644)
	}
}

// serveEtcd returns the URL of a server whose certificate has so much left of a lifetime.
func serveEtcd(t *testing.T, left, lifetime time.Duration) string {
	t.Helper()
	end := time.Now().Add(left)
	pair := nodetest.IssueFor(t, nil, "etcd", end.Add(-lifetime), end, x509.ExtKeyUsageServerAuth)
	server := httptest.NewUnstartedServer(nil)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{pair.Cert.Raw}, PrivateKey: pair.Key}}}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}

const (
	oneYear     = 365 * nodetest.Day
	closedEtcd  = "https://127.0.0.1:1"
	onlyMasters = "masters: {hosts: [m1]}"
)

func TestMemberWithTheCAKeySignsForTheOthers(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 10*nodetest.Day)
	nodetest.Put(t, filepath.Join(s.Dir, "m2/etc/kubernetes/admin.conf"), nodetest.Text(t, filepath.Join(s.Dir, "m1/etc/kubernetes/admin.conf")), 0o600)

	var found struct {
		Hosts []struct {
			Expiry struct{ Certificates []struct{ Name string } }
		}
		Route []struct{ Advice struct{ Playbook string } }
	}
	require.NoError(t, json.Unmarshal([]byte(s.ends(3, "check", "-o", "json")), &found))
	require.Len(t, found.Hosts, 3)
	require.NotContains(t, fmt.Sprint(found.Hosts[0]), "etcd-server", "the members have listed their own certificates")
	require.Equal(t, "[{{external-etcd}} {{renew}} {{}}]", fmt.Sprint(found.Route), "the copy of admin.conf on m2 is left to a person")
	s.remove("m2", "etc/kubernetes/admin.conf")
	before := s.KubernetesFiles()

	require.Contains(t, s.ends(0, "plan", "external-etcd"), "m2, m3")
	renewal := s.ends(3, "run", "external-etcd", "--yes") // The master is still due.
	for _, file := range []string{"m2/etcd/server.crt", "m2/etcd/peer.crt", "m3/etcd/server.crt", "m1/apiserver-etcd-client.crt"} {
		host, name, _ := strings.Cut(file, "/")
		require.True(t, s.lasts(host, name), file)
	}
	require.NoFileExists(t, s.PKI("m2", "etcd/ca.key"))
	require.NotContains(t, s.ends(3, "check"), "external-etcd", "only the master is still due")

	// The gate would take the endpoints on the loopback address for a member that m1 has lost.
	run := regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(renewal)
	code, stdout, stderr := clitest.Certbook(t, "rollback", run, "--yes", "--set", "health_gate=false", "--run-dir", s.Runs)
	require.Zero(t, code, stderr)
	require.Equal(t, before, s.KubernetesFiles())
	require.NotContains(t, stdout, "renews them again")

	// Anybody can get the certificate of another member. That must not get a host a key for its names.
	const refusal = "another member only signs what etcd's CA has signed before"
	s.remove("m2", "etc/kubernetes/pki/etcd/healthcheck-client.crt")
	require.Contains(t, s.ends(0, "plan", "external-etcd"), "etcd-healthcheck-client is not renewed, because "+refusal)
	nodetest.Put(t, s.PKI("m2", "etcd/server.crt"), nodetest.Text(t, s.PKI("m3", "etcd/server.crt")), 0o644)
	require.Contains(t, s.ends(1, "plan", "external-etcd"), "etcd-server needs a new certificate, but "+refusal)
}

func TestRenewalSparesAnAPIServerWhoseEtcdHasExpired(t *testing.T) {
	t.Parallel()
	expired := serveEtcd(t, -nodetest.Day, oneYear)
	s := newSplitSandbox(t, 300*nodetest.Day, expired, closedEtcd)
	s.setGroups(onlyMasters)
	check := s.ends(4, "check")
	require.Contains(t, check, strings.TrimPrefix(expired, "https://")+" serves a certificate that expired")
	require.Contains(t, check, `{address: "127.0.0.1"}`)
	s.ends(0, "check", "--set", "verify_served=false")

	before := s.KubernetesFiles()
	restart := []string{"run", "--yes", "--set", "force=true", "--set", "restart_all=true"}
	refused := s.ends(1, restart...)
	require.Contains(t, refused, "kube-apiserver would not start again, because etcd serves an expired certificate")
	require.Equal(t, before, s.KubernetesFiles())
	id := regexp.MustCompile(`kube-apiserver-[0-9a-f]{16}`).FindString(refused)
	require.Contains(t, s.ends(3, append(restart, "--set", "restart_anyway=["+id+"]")...), "restarted")
}

func TestOneValidEndpointLetsTheAPIServerRestart(t *testing.T) {
	t.Parallel()
	expired, valid := serveEtcd(t, -nodetest.Day, oneYear), serveEtcd(t, 200*nodetest.Day, oneYear)
	s := newSplitSandbox(t, 300*nodetest.Day, expired, valid, closedEtcd)
	s.setGroups(onlyMasters)
	require.Regexp(t, `restarted.*kube-apiserver`, s.ends(3, "run", "--yes", "--set", "force=true", "--set", "restart_all=true"))
}

func TestHealthyEtcdCausesNoAlarm(t *testing.T) {
	t.Parallel()
	rotating := serveEtcd(t, 5*time.Hour, nodetest.Day)
	s := newSplitSandbox(t, 300*nodetest.Day, serveEtcd(t, 200*nodetest.Day, oneYear), rotating)
	s.setGroups(onlyMasters + ", etcd: {hosts: [gone]}")
	metrics := s.ends(0, "check", "--limit", "!etcd", "-o", "prometheus")
	require.Regexp(t, `x509_cert_not_after\{.*certificate="etcd-server \(`, metrics)
	require.NotContains(t, metrics, strings.TrimPrefix(rotating, "https://"), "its end would set off the alert")

	require.Contains(t, s.ends(1, "check", "--limit", "gone"), "could not check gone")
	require.Contains(t, s.ends(2, "check", "--limit", "m2"), "nothing was checked")
}

// No handshake shows a peer certificate, so each check reads the members.
func TestStatusFollowsAMemberUntilItIsRenewed(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	const problem = "m2: due to be renewed: etcd-peer"

	s.leaveDays(5, "m2", "etcd/peer")
	s.ends(3, "check")
	require.Contains(t, s.status(3), problem)
	require.Contains(t, s.ends(3, "check"), problem)

	// Neither a renewal of the masters, nor another threshold, nor a failed login makes the status forget it.
	require.Contains(t, s.ends(3, "run", "--yes"), "certbook run external-etcd")
	require.Contains(t, s.status(3), problem)
	s.ends(0, "check", "--warn", "1d")
	require.Contains(t, s.ends(3, "check"), problem)
	reachable := nodetest.Text(t, s.Inventory)
	s.cutOff("m2")
	require.Contains(t, s.ends(3, "check"), "etcd hosts, not checked: m2")
	require.Contains(t, s.status(3), problem)
	nodetest.Put(t, s.Inventory, reachable, 0o600)

	s.leaveDays(300, "m2", "etcd/peer") // Somebody has renewed it by hand.
	s.ends(0, "check")
	s.status(0)

	// A new server certificate says nothing about the others. A host that cannot be read stays until it leaves the group.
	s.leaveDays(5, "m2", "etcd/server", "etcd/peer")
	s.ends(3, "check")
	s.leaveDays(300, "m2", "etcd/server")
	s.cutOff("m2")
	s.ends(3, "check")
	require.Contains(t, s.status(3), "etcd-peer")
	s.setGroups(onlyMasters + ", etcd: {hosts: [m3]}")
	s.ends(0, "check")
	s.status(0)
	nodetest.Put(t, s.Inventory, reachable, 0o600)

	s.leaveDays(5, "m2", "etcd/peer")
	s.leaveDays(5, "m3", "etcd/peer")
	s.ends(0, "run", "external-etcd", "--yes")
	require.Contains(t, s.status(0), "nothing needs attention")
}

// The guide on kubernetes.io leaves this certificate on every member.
func TestClientCertificateOfAnAPIServerIsUnusedOnAMember(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	for _, file := range []string{"apiserver-etcd-client.crt", "apiserver-etcd-client.key"} {
		nodetest.Put(t, s.PKI("m2", file), nodetest.Text(t, s.PKI("m1", file)), 0o600)
	}
	s.expire("m2", "apiserver-etcd-client")
	s.ends(0, "check")
	s.remove("m2", "etc/kubernetes/pki/apiserver-etcd-client.key")
	s.ends(0, "check")

	s.expire("m1", "apiserver-etcd-client")
	s.ends(4, "check")
}

func TestOneRepairBringsBackAnExpiredEtcd(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.expire("m1", "apiserver-etcd-client")
	for _, member := range []string{"m2", "m3"} {
		s.expire(member, "etcd/server", "etcd/peer", "etcd/healthcheck-client")
	}
	s.ends(0, "repair", "--yes")
	require.True(t, s.lasts("m2", "etcd/peer.crt"))
	require.True(t, s.lasts("m1", "apiserver-etcd-client.crt"))
	s.ends(0, "check")
}

func TestGatesHoldWhileAMemberHasExpired(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.expire("m3", "etcd/server")
	freeze := filepath.Join(s.Dir, "freeze.yaml")
	nodetest.Put(t, freeze, "{version: 1, insert: [{before: backup_etcd, optional: true, steps: [{id: freeze, action: postpone, with: {reason: frozen}}]}]}", 0o600)
	_, stdout, stderr := clitest.Certbook(t, "run", "external-etcd", "--yes", "-f", freeze, "-i", s.Inventory, "--run-dir", s.Runs)
	require.Contains(t, stdout, "postponed on m3", stderr)
	require.False(t, s.lasts("m3", "etcd/server.crt"))

	// A site's own restart of an idle member must wait at the gate, which the sandbox never passes.
	restart := filepath.Join(s.Dir, "restart.yaml")
	for _, step := range []string{
		"action: run-command, with: {argv: ['true']}",
		"action: run-command, with: {argv: ['true'], harmless: true}",
		"action: write-file, with: {dest: /etc/kubernetes/manifests/etcd.yaml, text: new}",
		"action: backup-dir, with: {src: /etc/kubernetes/manifests, dest: /var/backups/ours}", // It wakes the hooks.
	} {
		nodetest.Put(t, restart, "{version: 1, steps: [{id: etcd_gate, retry: {attempts: 1}}], "+
			"insert: [{after: restart_etcd, steps: [{id: ours, "+step+"}]}]}", 0o600)
		_, _, stderr = clitest.Certbook(t, "run", "external-etcd", "--yes", "-f", restart, "-i", s.Inventory, "--run-dir", s.Runs)
		require.Contains(t, stderr, "m2: etcd_gate: ", step)
	}
}

func TestRepairReportsARefusedRestartOfAMember(t *testing.T) {
	t.Parallel()
	s := newSplitSandbox(t, 300*nodetest.Day)
	s.expire("m1", "apiserver-etcd-client")
	for _, member := range []string{"m2", "m3"} {
		s.expire(member, "etcd/server", "etcd/peer", "etcd/healthcheck-client")
		manifest := filepath.Join(s.Dir, member, "etc/kubernetes/manifests/etcd.yaml")
		const program = "    - etcd\n"
		nodetest.Put(t, manifest, strings.Replace(nodetest.Text(t, manifest), program, program+"    - --client-crl-file=/etc/gone.crl\n", 1), 0o644)
	}
	repair := s.ends(3, "repair", "--yes", "--set", "restart_all=true")
	require.Contains(t, repair, "m2, m3: etcd is not restarted")
	require.True(t, s.lasts("m2", "etcd/peer.crt"))
}
