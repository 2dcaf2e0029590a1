//go:build e2e

package e2e_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// TestSystemdEtcdCA extends and rotates the CAs of three masters with Kubespray's etcd, while clients work.
func TestSystemdEtcdCA(t *testing.T) {
	extend := onCALab(t, cluster.Options{SystemdEtcd: true, Disposable: true})
	require.NoError(t, lab.ExpireEtcdUnits(t.Context(), etcdDay, etcdDay))
	first := lab.Nodes[0]
	shell(t, first, "cp "+cluster.EtcdDir+"admin-m1* /root")
	acceptsOldPair := func(n cluster.Node) bool {
		_, err := lab.Shell(t.Context(), first, "etcdctl --endpoints=https://"+n.Address+":2379 --cacert="+cluster.EtcdDir+"ca.pem"+
			" --cert=/root/admin-m1.pem --key=/root/admin-m1-key.pem endpoint health")
		return err == nil
	}
	restartsMembersUnderLoad := func(name string, do func()) {
		process := etcdProcess(t, first)
		load := probe(t, fmt.Sprint("etcd-", time.Now().Unix()), lab.Balancer(), credentials(t, adminConf(t)), time.Second/4, false)
		do()
		load.end()
		figures(t, "%s: %s", name, load)
		require.Empty(t, load.failed)
		require.NotEqual(t, process, etcdProcess(t, first), "etcd reads its CA only once")
		requireEtcdWorks(t)
	}

	restartsMembersUnderLoad("extension", func() { succeeds(t, extend...) })
	restartsMembersUnderLoad("stages 1 and 2", func() { signs(t, "rotate-ca") })
	require.True(t, acceptsOldPair(first))
	restartsMembersUnderLoad("stage 3", func() { succeeds(t, "rotate-ca", "--set", "stage=drop") })
	for _, n := range lab.EtcdUnits() {
		require.False(t, acceptsOldPair(n), n.Host)
		shell(t, n, "cd "+cluster.EtcdDir+`; for key in *-key.pem; do openssl verify -CAfile ca.pem "${key%-key.pem}.pem"; done`)
	}
	requireCheckPasses(t)
}
