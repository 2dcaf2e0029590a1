package quorum

import (
	"bytes"
	"context"
	"slices"

	"certbook/actions/internal/hostio/inrun"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// WarnOfTwoMembers gives a warning to a step that restarts this host's etcd member, if there is only one other.
func WarnOfTwoMembers(ctx context.Context, p engine.Probe) {
	layout, _ := node.Survey(ctx, p) // Without it, there is no member to ask.
	member, isPod := layout.Pods.Component(kube.Etcd)
	if !isPod {
		member = layout.Etcd.Unit
	}
	if SeenBy(ctx, p, layout, member).Members == 2 {
		engine.Warn(ctx, display.Message("etcd has only two members: while one of them restarts, it has no quorum"))
	}
}

// SeenBy returns the quorum as this host's etcd member sees it. It is zero if that member is down or has no leader.
func SeenBy(ctx context.Context, p engine.Probe, layout kube.Layout, m kube.Manifest) kube.Quorum {
	var metrics []byte // kubeadm 1.15 gives etcd no address for them
	if url := m.MetricsURL(); url != "" {
		r, err := p.Get(ctx, url)
		if err != nil || bytes.Contains(r.Body, []byte("etcd_server_has_leader 0\n")) {
			return kube.Quorum{}
		}
		metrics = r.Body
	}
	members, err := node.EtcdMembers(ctx, p, layout, m)
	q := kube.ParseQuorum(withoutLearners(metrics, members))
	if q.Members == 0 && err == nil { // metrics of etcd before 3.6 lack the number of members
		q = kube.QuorumOf(members, m.Args.Value("name"))
		q.HasLeader = bytes.Contains(metrics, []byte("etcd_server_has_leader 1\n")) || slices.ContainsFunc(members, func(m kube.EtcdMember) bool { return m.Healthy })
	}
	if q.Members == 0 && MountIsRemoved(ctx, p, layout) { // etcdctl cannot connect to such a member.
		q.Members = 1 + estimateOtherMembers(ctx, p, metrics)
		q.HasLeader = true // A member without metrics may have one.
	}
	return q
}

// estimateOtherMembers counts the other masters of the inventory, or the members that this one has ever been connected to.
// It takes the larger number, because one that is too small would let the member stop while etcd needs it.
func estimateOtherMembers(ctx context.Context, p engine.Probe, metrics []byte) int {
	masters := inrun.CountOtherHosts(ctx, p, mayBeMaster)
	peers := bytes.Count(metrics, []byte("etcd_network_active_peers{"))
	return max(masters, peers)
}

// withoutLearners removes the metrics about members that cannot vote. etcd counts them as peers, and
// only its list of members tells them apart.
func withoutLearners(metrics []byte, members []kube.EtcdMember) (voters []byte) {
	for line := range bytes.Lines(metrics) {
		if !slices.ContainsFunc(members, func(m kube.EtcdMember) bool { return m.Learner && bytes.Contains(line, []byte(`Remote="`+m.ID+`"`)) }) {
			voters = append(voters, line...)
		}
	}
	return voters
}
