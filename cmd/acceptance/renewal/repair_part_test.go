//go:build full

package renewal_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestRepairOnEachMasterInTurn has an operator without an inventory, who logs in to one expired master after the other.
func TestRepairOnEachMasterInTurn(t *testing.T) {
	e := newEmergency(t)
	repairOn := func(master string) (code int, words string) {
		code, stdout, stderr := clitest.Certbook(t, "repair", "--yes", "--root", filepath.Join(e.dir, master), "--run-dir", t.TempDir())
		return code, strings.Join(strings.Fields(stdout+stderr), " ")
	}
	code, output := repairOn("m1")
	require.Equal(t, 3, code, output)
	require.Contains(t, output, "this master is done")
	require.Contains(t, output, "'sudo certbook repair' on each of")
	require.Contains(t, output, "'certbook repair -i ")
	require.NotContains(t, output, "snapshot")
	require.NotContains(t, output, "verified", "a real API server does not run without a quorum")

	for _, master := range []string{"m2", "m3"} {
		code, output = repairOn(master)
		require.Zero(t, code, output)
	}
	_, checked := e.check()
	require.Equal(t, "fine", checked.Verdict)

	// The static pods go on without a kubelet, but the cluster is not healthy.
	stop := exec.Command(filepath.Join(e.dir, "m2/usr/bin/systemctl"), "stop", "kubelet")
	stop.Env = append(os.Environ(), "CERTBOOK_ROOT="+filepath.Join(e.dir, "m2"))
	require.NoError(t, stop.Run())
	codes, _ := e.check()
	require.Equal(t, []string{"kubelet-stopped"}, codes)
}

// TestRepairWithoutMasterThatWasReset has three expired masters, of which one has lost all its files.
func TestRepairWithoutMasterThatWasReset(t *testing.T) {
	t.Run("by kubeadm", func(t *testing.T) { repairWithoutM3(t, 3, "m3/etc/kubernetes", "m3/var/lib/kubelet") })
	t.Run("by hand", func(t *testing.T) { repairWithoutM3(t, 4, "m3/etc/kubernetes") }) // The kubelet keeps its expired pair.
}

func repairWithoutM3(t *testing.T, wantCode int, removed ...string) {
	e := newEmergency(t)
	for _, dir := range removed {
		require.NoError(t, os.RemoveAll(filepath.Join(e.dir, dir)))
	}
	code, output := e.certbook("repair", "--yes")
	require.Equal(t, wantCode, code, output)
	require.Regexp(t, `on m3: remove its member from etcd`, output)
	for _, master := range []string{"m1", "m2"} {
		pki := filepath.Join(e.dir, master, "etc/kubernetes/pki")
		require.True(t, clitest.OpenSSLAccepts(t, pki+"/ca.crt", pki+"/apiserver.crt", 300), master)
	}
	require.NoDirExists(t, filepath.Join(e.dir, "m3/etc/kubernetes"))
	codes, _ := e.check()
	require.Equal(t, []string{"master-empty"}, codes)
}

// TestRepairKeepsItsLimitWithoutMasterThatWasReset has a run that leaves out one host, and a user who leaves out another.
func TestRepairKeepsItsLimitWithoutMasterThatWasReset(t *testing.T) {
	e := newEmergency(t)
	for _, dir := range []string{"m3/etc/kubernetes", "m3/var/lib/kubelet"} {
		require.NoError(t, os.RemoveAll(filepath.Join(e.dir, dir)))
	}
	_, output := e.certbook("repair", "--dry-run", "--limit", "m1,m2,m3")
	require.Regexp(t, `certbook run recover .* --limit 'm1,m2,m3,!m3'`, output)
}

func TestRepairThatNeedsMoreHostsDoesNotAdviseItsLimit(t *testing.T) {
	e := newEmergency(t)
	_, output := e.certbook("repair", "--dry-run", "--limit", "m2")
	require.Contains(t, output, "the repair cannot succeed within --limit")
	require.Regexp(t, `(?m)^ +certbook repair `, output)
	require.NotRegexp(t, `certbook repair .*(-l|--limit) m2`, output)
}

// TestRepairOfKeyOnMasterWithoutKeyOfCA has a damaged private key on a master for which only the others can sign.
func TestRepairOfKeyOnMasterWithoutKeyOfCA(t *testing.T) {
	e := newEmergency(t)
	pki := filepath.Join(e.dir, "m1/etc/kubernetes/pki")
	for _, alsoDamaged := range []string{"etcd/server.key", "sa.key", "etcd/ca.crt"} {
		require.NoError(t, os.RemoveAll(pki+"/etcd/ca.key"))
		require.NoError(t, os.Truncate(pki+"/etcd/peer.key", 100))
		require.NoError(t, os.Truncate(filepath.Join(pki, alsoDamaged), 0))
		code, output := e.certbook("repair", "--yes")
		require.Zero(t, code, output)
		require.NoError(t, exec.Command("openssl", "pkey", "-noout", "-in", pki+"/etcd/peer.key").Run())
		require.True(t, clitest.OpenSSLAccepts(t, pki+"/etcd/ca.crt", pki+"/etcd/peer.crt", 300))
	}
}

// TestRepairSaysThatNamesMayBeMissing has masters that have all lost the certificate of their API server.
func TestRepairSaysThatNamesMayBeMissing(t *testing.T) {
	e := newEmergency(t)
	for _, master := range clitest.SandboxMasters {
		require.NoError(t, os.Remove(filepath.Join(e.dir, master, "etc/kubernetes/pki/apiserver.crt")))
		require.NoError(t, os.Remove(filepath.Join(e.dir, master, "etc/kubernetes/pki/etcd/healthcheck-client.crt")))
	}
	code, output := e.certbook("repair", "--yes")
	require.Zero(t, code, output)
	require.Regexp(t, `warning: m1.*: /etc/kubernetes/pki/apiserver.crt gets the subject "CN=kube-apiserver" and the names`, output)
	require.NotContains(t, output, "cannot lock the cluster")
	require.NotRegexp(t, `(?s)lost files get .*lost files get `, output)
}
