//go:build e2e

package e2e_test

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// These scenarios have an external etcd as kubernetes.io describes it: three members, and the CA's key on the first.

// TestExternalEtcd renews etcd on its own hosts, and brings the masters a client certificate for it. It rolls that back,
// repeats it with restarts, and then renews the masters. A year later, the default timer does all of that.
func TestExternalEtcd(t *testing.T) {
	on(t, cluster.Options{ExternalEtcd: true})
	require.NoError(t, lab.ExpireAll(t.Context(), 24*time.Hour))
	before := pkiFiles(t)

	// Without names, the run would renew the other certificates, which are in their last days.
	left := play(t, "--set", "exchange="+t.TempDir(), "--set", dueElsewhere, "--set", "names=[apiserver-etcd-client]")
	require.Equal(t, attention, left.code, left.stderr)
	require.Contains(t, left.findings(), "certbook run external-etcd")
	require.NotContains(t, left.stderr, "external CA")
	require.Equal(t, before, pkiFiles(t))

	exchange := filepath.Join(t.TempDir(), "exchange")
	renewal := []string{"external-etcd", "--set", "exchange=" + exchange, "--set", dueElsewhere}
	r := succeeds(t, renewal...)
	figures(t, "external-etcd %.1f s", r.took.Seconds())
	requireExternalEtcdRenewed(t, before)
	requireOneMemberAtATime(t)
	requireKeysStayed(t, exchange)

	code, stdout, stderr, _ := call(t, "rollback", r.Run, "--yes", "--run-dir", runDir)
	require.Contains(t, []int{0, attention}, code, stdout+stderr) // The old certificates are due.
	require.Equal(t, before, pkiFiles(t))
	requireMembersServeDisk(t)
	requireWorks(t)

	processes, quorum := memberProcesses(t), watchQuorum(t)
	succeeds(t, append(renewal, "--set", "restart_all=true")...)
	quorum.end()
	require.GreaterOrEqual(t, quorum.least, 2, "two members were down at once")
	for host, process := range memberProcesses(t) {
		require.NotEqual(t, processes[host], process, host)
	}
	requireExternalEtcdRenewed(t, before)
	requireOneMemberAtATime(t)
	requireKeysStayed(t, exchange)

	succeeds(t, "--set", "exchange="+exchange)
	requireServed(t, nil)
	requireWorks(t)
	requireUnchanged(t, succeeds(t, "external-etcd", "--set", "exchange="+exchange))

	require.NoError(t, lab.ExpireAll(t.Context(), 24*time.Hour))
	before = pkiFiles(t)
	t.Chdir(t.TempDir())
	code, stdout, stderr, _ = call(t, "run", "--unattended", "-i", lab.Path("inventory.yaml"), "--set", dueElsewhere, "--run-dir", runDir)
	requireDone(t, code, stdout+stderr)
	requireOneMemberAtATime(t)
	requireExternalEtcdRenewed(t, before)
	requireKeysStayed(t, exchange)
	for _, n := range lab.Nodes { // The kubelets renew their own client certificates.
		requireValidForAYear(t, n, "ca.crt", "apiserver.crt", "apiserver-kubelet-client.crt")
		requireValidForAYear(t, n, "front-proxy-ca.crt", "front-proxy-client.crt")
	}
	requireServed(t, nil)
	requireWorks(t)
}

// TestExternalEtcdExpired restores three masters and three members of etcd, whose certificates have all expired, and
// whose processes were restarted since.
func TestExternalEtcdExpired(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for a cluster that is down: make e2e-all")
	}
	t.Run("repair", func(t *testing.T) {
		before := expireAndRestartAll(t)
		work := t.TempDir()
		t.Chdir(work) // Requests are written below the working directory.
		began := time.Now()
		code, stdout, stderr, took := call(t, "repair", "-i", lab.Path("inventory.yaml"), "--yes", "--run-dir", runDir)
		t.Log(stdout + stderr)
		require.Zero(t, code)
		for _, n := range lab.Nodes {
			shell(t, n, "kubectl --kubeconfig /etc/kubernetes/admin.conf --server https://"+n.Address+":6443 create configmap after-repair-"+n.Host)
		}
		adminConf(t)
		leading(t)
		figures(t, "repair %.1f s; all nodes and pods are ready after %.1f s", took.Seconds(), time.Since(began).Seconds())
		requireRestored(t, before, work)
	})
	t.Run("playbooks", func(t *testing.T) {
		before := expireAndRestartAll(t)
		exchange := filepath.Join(t.TempDir(), "exchange")
		first := play(t, "external-etcd", "--set", "exchange="+exchange)
		require.Equal(t, 3, first.code, first.stderr)
		require.Regexp(t, "certbook (run recover|repair)", first.findings(), "the masters' own certificates are still expired")
		succeeds(t, "recover")
		adminConf(t)
		requireRestored(t, before, exchange)
	})
}

// expireAndRestartAll brings such a cluster down, and returns its files.
func expireAndRestartAll(t *testing.T) map[string]string {
	t.Helper()
	on(t, cluster.Options{ExternalEtcd: true})
	require.NoError(t, lab.ExpireAll(t.Context(), -time.Minute))
	require.NoError(t, lab.RestartAll(t.Context(), everyNode()...))
	for _, n := range everyNode() {
		valid := shell(t, n, "for f in $(find "+pki+" -name '*.crt' ! -name '*ca.crt'); do ! openssl x509 -in $f -noout -checkend 0 >/dev/null || echo $f; done")
		require.Empty(t, valid, n.Host)
	}
	_, err := lab.Kubectl(t.Context(), "get", "nodes", "--request-timeout=5s")
	require.Error(t, err)
	return pkiFiles(t)
}

// requireRestored proves that the whole cluster has new certificates, and works.
func requireRestored(t *testing.T, before map[string]string, onController string) {
	t.Helper()
	requireExternalEtcdRenewed(t, before)
	requireKeysStayed(t, onController)
	for _, n := range lab.Nodes {
		requireValidForAYear(t, n, "ca.crt", "apiserver.crt", "apiserver-kubelet-client.crt", "/var/lib/kubelet/pki/kubelet-client-current.pem")
		requireValidForAYear(t, n, "front-proxy-ca.crt", "front-proxy-client.crt")
	}
	requireServed(t, nil)
	requireWorks(t)
	requireCheckPasses(t)
}

// pkiFiles returns the hash of each file in the certificates directories, by "HOST FILE".
func pkiFiles(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, n := range everyNode() {
		for line := range strings.Lines(shell(t, n, "cd "+pki+"; find * -type f -exec sha256sum {} +")) {
			sum, file, _ := strings.Cut(strings.TrimSpace(line), "  ")
			all[n.Host+" "+file] = sum
		}
	}
	return all
}

// requireValidForAYear lets openssl judge certificates of a node.
func requireValidForAYear(t *testing.T, n cluster.Node, ca string, files ...string) {
	t.Helper()
	for _, file := range files {
		shell(t, n, "cd "+pki+"; openssl verify -CAfile "+ca+" "+file+"; openssl x509 -noout -checkend 31104000 -in "+file)
	}
}

// requireExternalEtcdRenewed proves that the members and the masters have new certificates from etcd's CA.
func requireExternalEtcdRenewed(t *testing.T, before map[string]string) {
	t.Helper()
	after := pkiFiles(t)
	require.Len(t, after, len(before))
	for _, n := range everyNode() {
		require.Equal(t, before[n.Host+" etcd/ca.crt"], after[n.Host+" etcd/ca.crt"], n.Host)
		requireValidForAYear(t, n, "etcd/ca.crt", "apiserver-etcd-client.crt")
	}
	for _, n := range lab.Etcd {
		requireValidForAYear(t, n, "etcd/ca.crt", "etcd/server.crt", "etcd/peer.crt", "etcd/healthcheck-client.crt")
	}
	for _, n := range lab.Nodes {
		key := n.Host + " apiserver-etcd-client.key"
		require.NotEqual(t, before[key], after[key], "it is a new key")
	}
	requireMembersServeDisk(t)
}

// requireMembersServeDisk proves that each member serves its files, and accepts the client certificate of each master.
func requireMembersServeDisk(t *testing.T) {
	t.Helper()
	for _, member := range lab.Etcd {
		for port, file := range map[string]string{"2379": "etcd/server.crt", "2380": "etcd/peer.crt"} {
			leaf, err := served(member.Address + ":" + port)
			require.NoError(t, err)
			require.True(t, leaf.Equal(onDisk(t, member, pki+file)), "%s:%s", member.Host, port)
			require.NoError(t, leaf.VerifyHostname(member.Address))
		}
		for _, master := range lab.Nodes {
			health := shell(t, master, "cd "+pki+"; curl -sS -m 10 --cacert etcd/ca.crt --cert apiserver-etcd-client.crt --key apiserver-etcd-client.key "+
				"https://"+member.Address+":2379/health")
			require.Contains(t, health, `"health":"true"`, "%s from %s", member.Host, master.Host)
		}
	}
}

// requireOneMemberAtATime proves that each member got all its files before the next one got any. The nodes share a clock.
func requireOneMemberAtATime(t *testing.T) {
	t.Helper()
	var changes []string
	for _, n := range lab.Etcd {
		changes = append(changes, strings.Fields(shell(t, n, "cd "+pki+"etcd; stat -c %.9Z="+n.Host+" server.* peer.* healthcheck-client.*"))...)
	}
	slices.Sort(changes)
	var turns []string
	for _, change := range changes {
		_, host, _ := strings.Cut(change, "=")
		turns = append(turns, host)
	}
	require.Len(t, slices.Compact(turns), len(lab.Etcd), "%q", changes)
}

// requireKeysStayed proves that no other node has a private key of a member or its CA, and that the controller has none
// in its logs or in a directory.
func requireKeysStayed(t *testing.T, onController string) {
	t.Helper()
	shell(t, lab.Etcd[0], "test -s "+pki+"etcd/ca.key")
	for _, owner := range lab.Etcd {
		excerpts := shell(t, owner, "for key in "+pki+"etcd/*.key; do sed -n 12p $key; done")
		for _, n := range everyNode() {
			if n == owner {
				continue
			}
			copies, err := lab.Pipe(t.Context(), n, strings.NewReader(excerpts), "sh", "-c",
				"grep -rlsF -D skip -f - /etc/kubernetes /var/backups /var/lib/certbook /run/certbook /root /home /tmp /var/tmp || :")
			require.NoError(t, err)
			require.Empty(t, copies, "%s has a key of %s", n.Host, owner.Host)
		}
	}
	keys, _ := exec.CommandContext(t.Context(), "grep", "-rls", "-e", "-----BEGIN [A-Z ]*PRIVATE KEY", onController, runDir).Output()
	require.Empty(t, string(keys), "no key comes to the controller")
}

// memberProcesses returns the process ID of each member.
func memberProcesses(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, n := range lab.Etcd {
		all[n.Host] = shell(t, n, "pgrep -of '^etcd '")
	}
	return all
}
