package node

import (
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestLostMembers reports members that a renewal does not recover, with the commands to fix
// them.
func TestLostMembers(t *testing.T) {
	n := nodetest.Cluster(t, "crictl")
	var pods []byte
	lost := func() []engine.Finding {
		layout, err := Survey(t.Context(), n)
		require.NoError(t, err)
		return LostMembers(t.Context(), n, layout, pods)
	}
	require.Empty(t, lost())

	n.Etcdctl["member list"] = strings.Replace(nodetest.MemberList, `"members":[`, `"members":[{"ID":255,"name":"m4","clientURLs":["https://172.30.0.14:2379"],"isLearner":true},`, 1)
	n.Etcdctl["health --cluster"] = strings.Replace(nodetest.MemberHealth, `"https://172.30.0.13:2379","health":true`, `"https://172.30.0.13:2379","health":false,"error":"context deadline exceeded"`, 1)
	const pod = `{"metadata":{"name":"etcd","annotations":{"kubernetes.io/config.mirror":"1"}},"spec":{"nodeName":"`
	pods = []byte(`{"items":[` + pod + `m1"}},` + pod + `m5"}},` + pod + `m6;reboot"}}]}`)
	list := lost()
	require.Len(t, list, 3)
	require.Equal(t, "the etcd member m4 (https://172.30.0.14:2379) is a learner: it cannot vote, and does not help if another member is lost", list[0].What)
	require.Contains(t, list[0].Cure, " member promote ff'")
	require.Equal(t, "the etcd member m3 (https://172.30.0.13:2379) does not respond: 2 of 3 members are healthy, and the quorum is 2", list[1].What)
	require.Contains(t, list[1].Cure, "because until then it counts for the quorum: 'kubectl --kubeconfig /etc/kubernetes/admin.conf -n kube-system exec etcd-m1 -- etcdctl ")
	require.Contains(t, list[1].Cure, " member remove 3760a4ec3b84f7fa'")
	require.Equal(t, "the etcd on node m5 is no longer a member of this cluster; renewing its certificates does not help", list[2].What)

	const manifest = "/etc/kubernetes/manifests/etcd.yaml"
	etcd, _ := n.File(manifest)
	const certs = "--cacert=/etc/kubernetes/pki/etcd/ca.crt --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key"
	const options = " " + certs
	for _, c := range []struct{ old, new, command string }{
		{"https://127.0.0.1:2379", "https://[::1]:2379", "kubectl --kubeconfig /etc/kubernetes/admin.conf -n kube-system exec etcd-m1 -- etcdctl" + options + ` "--endpoints=https://[::1]:2379"`},
		{"etcd:3.6.5-0", "etcd:3.3.15-0", "kubectl --kubeconfig /etc/kubernetes/admin.conf -n kube-system exec etcd-m1 -- env ETCDCTL_API=3 etcdctl" + options + " --endpoints=https://127.0.0.1:2379"},
		{"--name=m1", "--name=m1;reboot", "ETCDCTL_API=3 etcdctl"},
		{"https://127.0.0.1:2379", "https://$(reboot):2379", "ETCDCTL_API=3 etcdctl"},
	} {
		require.Contains(t, string(etcd.Data), c.old)
		n.Put(manifest, []byte(strings.Replace(string(etcd.Data), c.old, c.new, 1)))
		list = lost()
		require.Contains(t, list[1].Cure, "because until then it counts for the quorum: '"+c.command+" member remove 3760a4ec3b84f7fa'")
		require.NotContains(t, list[0].Cure+list[1].Cure, "reboot")
	}

	n.Etcdctl = nil
	require.Empty(t, lost(), "etcd is down, which other steps report")
	n.Delete(manifest)
	require.Empty(t, lost(), "there is no member on this host")
}
