package restart

import (
	"context"

	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// awaitSpare waits until etcd can run without this member.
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
func quorumProblem(ctx context.Context, p engine.Probe, layout kube.Layout, m kube.Manifest) string {
	url := m.MetricsURL()
	if url == "" {
		return ""
	}
	r, err := p.Get(ctx, url)
	if err != nil || r.Status != 200 {
		return "" // the member is down already
	}
	q := kube.ParseQuorum(r.Body)
	if q.HasLeader && q.Members == 0 { // metrics of etcd before 3.6 lack the number of members
		members, err := node.EtcdMembers(ctx, p, layout, m)
		if err != nil {
			return ""
		}
		q = kube.QuorumOf(members, m.Args.Value("name"))
	}
	if !q.MayStop() {
		return display.Message("this member is connected to %d of the %d others, and without it etcd needs %d for a quorum; start the missing members first",
			q.Connected, q.Members-1, q.Needed())
	}
	return ""
}
