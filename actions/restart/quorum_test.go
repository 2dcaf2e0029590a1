package restart

import (
	"fmt"
	"strings"
	"testing"

	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
)

// TestQuorumCountsVoters has the metrics of etcd 3.6, whose peers include learners
// (server/etcdserver/api/membership/cluster.go, buildMembershipMetric).
func TestQuorumCountsVoters(t *testing.T) {
	for _, c := range []struct {
		others string // v is a voter, l a learner; in upper case if it is connected
		want   string
	}{
		{"VVl", ""},
		{"VVL", ""},
		{"VvL", "connected to 1 of the 2 others, and without it etcd needs 2"},
		{"VVvL", "connected to 2 of the 3 others, and without it etcd needs 3"},
		{"l", ""},
	} {
		n := nodetest.NewNode(t, "crictl")
		metrics, members := "etcd_server_has_leader 1\netcd_network_known_peers{Local=\"1\",Remote=\"1\"} 1\n", `{"ID":1,"name":"m1"}`
		for i, kind := range c.others {
			metrics += fmt.Sprintf("etcd_network_known_peers{Local=\"1\",Remote=\"%x\"} 1\n", 250+i)
			if kind < 'a' {
				metrics += fmt.Sprintf("etcd_network_active_peers{Local=\"1\",Remote=\"%x\"} 1\n", 250+i)
			}
			members += fmt.Sprintf(`,{"ID":%d,"isLearner":%t}`, 250+i, kind == 'l' || kind == 'L')
		}
		n.Respond("http://127.0.0.1:2381/metrics", 200, metrics)
		n.Etcdctl = map[string]string{"member list": `{"members":[` + members + `]}`, "health --cluster": "[]"}
		got := etcdProblem(t, n)
		require.Contains(t, got, c.want, c.others)
		require.Equal(t, c.want == "", got == "", "%s: %s", c.others, got)
	}
}

// TestQuorumWithoutMetrics asks etcdctl if the metrics say nothing, or have no address.
func TestQuorumWithoutMetrics(t *testing.T) {
	n := nodetest.NewNode(t, "crictl")
	n.Etcdctl = map[string]string{"member list": nodetest.MemberList, "health --cluster": strings.Replace(nodetest.MemberHealth, `"health":true,"took":"13.141621ms"`, `"health":false`, 1)}
	n.Respond("http://127.0.0.1:2381/metrics", 200, "<html>")
	require.Contains(t, etcdProblem(t, n), "connected to 1 of the 2 others")

	const file = "/etc/kubernetes/manifests/etcd.yaml"
	f, _ := n.File(file)
	n.Put(file, []byte(strings.Replace(string(f.Data), "--listen-metrics-urls", "--other", 1)))
	require.Contains(t, etcdProblem(t, n), "connected to 1 of the 2 others")

	n.Etcdctl["health --cluster"] = strings.ReplaceAll(nodetest.MemberHealth, `"health":true`, `"health":false`)
	require.Empty(t, etcdProblem(t, n), "there is no quorum to lose")
}

func etcdProblem(t *testing.T, n *nodetest.FakeNode) string {
	t.Helper()
	layout, err := node.Survey(t.Context(), n)
	require.NoError(t, err)
	m, _ := layout.Pods.Component(kube.Etcd)
	return quorumProblem(t.Context(), n, layout, m)
}
