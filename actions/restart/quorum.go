package restart

import (
	"context"

	"certbook/actions/internal/hostio/quorum"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// awaitSpare waits until etcd can run without this member, unless the missing members wait for its restart.
func (a *RestartContainer) awaitSpare(ctx context.Context, h engine.Host, layout kube.Layout, m kube.Manifest) error {
	quorum.AwaitTurn(ctx, h, layout)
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
	q := quorum.SeenBy(ctx, h, layout, m)
	if !q.MayStop() && !quorum.RestartAdmitsEnough(ctx, h, layout, q) {
		return display.Message("this member is connected to %d of the %d others, and without it etcd needs %d for a quorum; start the missing members first",
			q.Connected, q.Members-1, q.Needed())
	}
	return ""
}
