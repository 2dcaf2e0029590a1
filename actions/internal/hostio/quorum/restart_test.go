package quorum

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/actions/node/nodetest"
)

func TestQuorumAsAMemberSeesIt(t *testing.T) {
	const (
		leader = "etcd_server_has_leader 1\n"
		m2     = `{Remote="2943212f5e2cf73"} 1` + "\n"
		peers  = "etcd_network_known_peers{Remote=\"own\"} 1\netcd_network_known_peers{Remote=\"m3\"} 1\n" +
			"etcd_network_known_peers" + m2 + "etcd_network_active_peers" + m2
	)
	asIs := func(*nodetest.FakeNode) {}
	withLearner := func(n *nodetest.FakeNode) {
		n.Etcdctl["member list"] = strings.Replace(nodetest.MemberList, `"name":"m2"`, `"name":"m2","isLearner":true`, 1)
	}
	noneIsHealthy := func(n *nodetest.FakeNode) {
		n.Etcdctl["health --cluster"] = strings.ReplaceAll(nodetest.MemberHealth, "true", "false")
	}
	for name, tc := range map[string]struct {
		metrics string
		change  func(*nodetest.FakeNode)
		want    kube.Quorum
	}{
		"the member is down":            {"", asIs, kube.Quorum{}},
		"it has no leader":              {peers + "etcd_server_has_leader 0\n", asIs, kube.Quorum{}},
		"its metrics count the members": {peers + leader, asIs, kube.Quorum{Members: 3, Connected: 1, HasLeader: true}},
		"a learner does not count":      {peers + leader, withLearner, kube.Quorum{Members: 2, HasLeader: true}},
		"only etcdctl counts them":      {"other 1\n", asIs, kube.Quorum{Members: 3, Connected: 2, HasLeader: true}},
		"only its metrics see a leader": {leader, noneIsHealthy, kube.Quorum{Members: 3, HasLeader: true}},
		"nothing sees a leader":         {"other 1\n", noneIsHealthy, kube.Quorum{Members: 3}},
	} {
		n := nodetest.Cluster(t, "crictl")
		layout, err := node.Survey(t.Context(), n)
		require.NoError(t, err)
		member, _ := layout.Pods.Component(kube.Etcd)
		if tc.metrics != "" {
			n.Respond(member.MetricsURL(), 200, tc.metrics)
		}
		tc.change(n)
		assert.Equal(t, tc.want, SeenBy(t.Context(), n, layout, member), name)
	}
}
