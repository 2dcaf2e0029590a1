package restart

import (
	"bytes"
	"context"
	"slices"

	"certbook/actions/internal/hostio/quorum"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// awaitSpare waits until etcd can run without this member, unless the missing members wait for its restart.
func (a *RestartContainer) awaitSpare(ctx context.Context, h engine.Host, layout kube.Layout, m kube.Manifest) error {
	ctx, cancel := context.WithTimeout(ctx, a.Wait.Std())
	defer cancel()
	return node.Poll(ctx, node.PollInterval, func(ctx context.Context) (bool, string, error) {
		problem := quorumProblem(ctx, h, layout, m)
		return problem == "" && ctx.Err() == nil, problem, nil // a timeout is no answer
	})
}

// quorumProblem says why this host's etcd member must not stop. It returns "" if it may, or
// if that is unknown.
func quorumProblem(ctx context.Context, h engine.Host, layout kube.Layout, m kube.Manifest) string {
	var metrics []byte // kubeadm 1.15 gives etcd no address for them
	if url := m.MetricsURL(); url != "" {
		r, err := h.Get(ctx, url)
		if err != nil || bytes.Contains(r.Body, []byte("etcd_server_has_leader 0\n")) {
			return "" // the member is down already, or has no quorum to lose
		}
		metrics = r.Body
	}
	members, err := node.EtcdMembers(ctx, h, layout, m)
	q := kube.ParseQuorum(withoutLearners(metrics, members))
	if q.Members == 0 && err == nil { // metrics of etcd before 3.6 lack the number of members
		q = kube.QuorumOf(members, m.Args.Value("name"))
		q.HasLeader = bytes.Contains(metrics, []byte("etcd_server_has_leader 1\n")) || slices.ContainsFunc(members, func(m kube.EtcdMember) bool { return m.Healthy })
	}
	if !q.MayStop() && !quorum.RestartAdmitsEnough(ctx, h, layout, q) {
		return display.Message("this member is connected to %d of the %d others, and without it etcd needs %d for a quorum; start the missing members first",
			q.Connected, q.Members-1, q.Needed())
	}
	return ""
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
