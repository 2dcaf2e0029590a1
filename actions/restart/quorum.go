package restart

import (
	"context"
	"slices"

	"certbook/actions/internal/hostio/quorum"
	"certbook/actions/internal/hostio/startinputs"
	"certbook/actions/kube"
	"certbook/engine"
)

var _ quorum.Restarter = (*RestartContainer)(nil)

// InsistsOnEtcd implements [quorum.Restarter].
func (a *RestartContainer) InsistsOnEtcd() bool {
	return (a.All || a.Force) && slices.Contains(a.Awaits(), kube.Etcd)
}

// awaitSpare waits until it is this member's turn, and etcd can run without it.
func (a *RestartContainer) awaitSpare(ctx context.Context, h engine.Host, layout kube.Layout, m kube.Manifest) error {
	quorum.AwaitTurn(ctx, h, layout)
	return startinputs.AwaitSpare(ctx, h, layout, m, a.Wait.Std())
}
