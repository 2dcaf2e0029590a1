//go:build e2e

package e2e_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// TestSystemdEtcd renews etcd as Kubespray and KubeKey install it. Each case leaves a working
// cluster, so any of them can be run alone.
func TestSystemdEtcd(t *testing.T) {
	if testing.Short() {
		t.Skip("make e2e-all")
	}
	for name, opt := range map[string]cluster.Options{
		"1.34": {SystemdEtcd: true, Disposable: true},
		"1.20": {SystemdEtcd: true, Disposable: true, Version: "1.20.3", Masters: 1, ExternalEtcd: true},
	} {
		t.Run(name, func(t *testing.T) {
			on(t, opt)
			t.Run("due", etcdDue)
			t.Run("ca", etcdCAEnds)
			t.Run("gate", etcdMemberAway)
			t.Run("expired", func(t *testing.T) { etcdExpired(t, 3650*etcdDay) })
			t.Run("ca-expired", func(t *testing.T) { etcdExpired(t, -time.Minute) })
		})
	}
}

const etcdDay = 24 * time.Hour

// etcdDue renews under load, and rolls back.
func etcdDue(t *testing.T) {
	require.NoError(t, lab.ExpireEtcdUnits(t.Context(), etcdDay, 0))
	before, process := etcdFiles(t), etcdProcess(t, lab.EtcdUnits()[0])
	code, stdout, stderr, _ := call(t, "check", "-i", lab.Path("inventory.yaml"))
	require.NotZero(t, code)
	require.Contains(t, stdout+stderr, "certbook run systemd-etcd -i ")
	code, plan, stderr, _ := call(t, "plan", "systemd-etcd", "-i", lab.Path("inventory.yaml"))
	require.Contains(t, plan, "member-"+lab.EtcdUnits()[0].Host+".pem", "%d: %s", code, stderr)
	require.Equal(t, before, etcdFiles(t))

	r := renewsEtcdUnderLoad(t)
	requireEtcdRenewed(t, before, false)
	require.Equal(t, process, etcdProcess(t, lab.EtcdUnits()[0]), "etcd reloads its pair")
	requireUnchanged(t, succeeds(t, "systemd-etcd"))
	rollsEtcdBack(t, r, before)
}

// etcdCAEnds is the tenth year of a cluster of KubeKey: the CA ends with its certificates.
func etcdCAEnds(t *testing.T) {
	require.NoError(t, lab.ExpireEtcdUnits(t.Context(), etcdDay, etcdDay))
	before, process := etcdFiles(t), etcdProcess(t, lab.EtcdUnits()[0])
	r := renewsEtcdUnderLoad(t)
	requireEtcdRenewed(t, before, true)
	require.NotEqual(t, process, etcdProcess(t, lab.EtcdUnits()[0]), "etcd reads its CA only once")
	rollsEtcdBack(t, r, before)
}

// etcdMemberAway changes nothing while the cluster needs every member that is left.
func etcdMemberAway(t *testing.T) {
	before, last := etcdFiles(t), lab.EtcdUnits()[2]
	shell(t, last, "systemctl stop etcd")
	r := play(t, "systemd-etcd", "--set", "force=true")
	require.Equal(t, 1, r.code)
	require.Contains(t, r.stderr, "etcd.service is stopped")
	code, stdout, stderr, _ := call(t, "plan", "systemd-etcd", "-i", lab.Path("inventory.yaml"), "--set", "force=true", "--limit", "!"+last.Host)
	require.NotZero(t, code)
	require.Contains(t, stdout+stderr, "2 of 3 etcd members are healthy")
	require.Equal(t, before, etcdFiles(t))
	shell(t, last, "systemctl start etcd")
}

// etcdExpired restores a cluster that was restarted after the certificates had expired.
func etcdExpired(t *testing.T, ca time.Duration) {
	require.NoError(t, lab.ExpireEtcdUnits(t.Context(), -time.Minute, ca))
	require.NoError(t, lab.RestartAll(t.Context(), slices.Concat(lab.Etcd, lab.Nodes)...))
	_, err := lab.Kubectl(t.Context(), "get", "nodes", "--request-timeout=5s")
	require.Error(t, err)
	before := etcdFiles(t)
	r := succeeds(t, "systemd-etcd")
	figures(t, "%.1f s", r.took.Seconds())
	requireEtcdRenewed(t, before, ca < 0)
	requireUnchanged(t, succeeds(t, "systemd-etcd"))
	eventually(t, func() error { // the kubelets report again
		if code, stdout, stderr, _ := call(t, "check", "-i", lab.Path("inventory.yaml")); code != 0 {
			return fmt.Errorf("check: %s%s", stdout, stderr)
		}
		return nil
	})
}

func renewsEtcdUnderLoad(t *testing.T) result {
	t.Helper()
	load := probe(t, fmt.Sprint("etcd-", time.Now().Unix()), lab.Balancer(), credentials(t, lab.Path("admin.conf")), time.Second/4, false)
	r := succeeds(t, "systemd-etcd")
	load.end()
	figures(t, "%.1f s; %s", r.took.Seconds(), load)
	if len(lab.Nodes) > 1 {
		require.Empty(t, load.failed)
	}
	return r
}

func rollsEtcdBack(t *testing.T, r result, before map[string]string) {
	t.Helper()
	code, stdout, stderr, _ := call(t, "rollback", r.Run, "--yes", "--run-dir", runDir)
	require.Contains(t, []int{0, attention}, code, stdout+stderr) // the old ones are due
	require.Equal(t, before, etcdFiles(t))
	requireEtcdWorks(t)
}

// etcdFiles returns the hash of each file by "HOST NAME MODE OWNER".
func etcdFiles(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, n := range slices.Concat(lab.Etcd, lab.Nodes) {
		for line := range strings.Lines(shell(t, n, "cd "+cluster.EtcdDir+`; for f in *; do echo "$(stat -c '%n %a %U' "$f")=$(sha256sum <"$f")"; done`)) {
			file, sum, _ := strings.Cut(line, "=")
			all[n.Host+" "+file] = sum
		}
	}
	return all
}

func etcdProcess(t *testing.T, n cluster.Node) string {
	t.Helper()
	return shell(t, n, "systemctl show -p InvocationID etcd")
}

// requireEtcdRenewed has openssl judge the files: the same as before, all new but the CA's.
func requireEtcdRenewed(t *testing.T, before map[string]string, ca bool) {
	t.Helper()
	after, cas := etcdFiles(t), map[string]bool{}
	require.Len(t, after, len(before))
	for file, sum := range after {
		name := strings.Fields(file)[1]
		require.Contains(t, before, file)
		require.Equal(t, name == "ca-key.pem" || name == "ca.pem" && !ca, sum == before[file], file)
		if name == "ca.pem" {
			cas[sum] = true
		}
	}
	require.Len(t, cas, 1)
	for _, n := range slices.Concat(lab.Etcd, lab.Nodes) {
		shell(t, n, "cd "+cluster.EtcdDir+`; for key in *-key.pem; do
	f=${key%-key.pem}.pem
	openssl verify -CAfile ca.pem "$f"
	openssl x509 -in "$f" -noout -checkend 31000000
	[ "$(openssl x509 -in "$f" -noout -pubkey)" = "$(openssl pkey -in "$key" -pubout)" ]
done
[ -z "$(find /var/backups/certbook /var/lib/certbook -name ca-key.pem)" ]
ls /var/backups/certbook/*/etc@ssl@etcd@ssl/ca.pem`)
	}
	requireEtcdWorks(t)
}

// requireEtcdWorks has openssl look at the ports, and kubectl write through each API server.
func requireEtcdWorks(t *testing.T) {
	t.Helper()
	for _, n := range lab.EtcdUnits() {
		shell(t, n, `set -a; . /etc/etcd.env; etcdctl endpoint health
for port in 2379 2380; do
	[ "$(openssl s_client -connect `+n.Address+`:$port </dev/null | openssl x509)" = "$(openssl x509 -in "$ETCD_CERT_FILE")" ]
done`)
	}
	for _, n := range lab.Nodes {
		shell(t, n, "kubectl --kubeconfig /etc/kubernetes/admin.conf --server https://"+n.Address+":6443 create configmap "+fmt.Sprint("etcd-", time.Now().UnixNano()))
	}
}
