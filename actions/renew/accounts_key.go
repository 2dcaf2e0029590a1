package renew

import (
	"context"
	"slices"

	"certbook/actions/internal/hostio/age"
	"certbook/actions/internal/hostio/credentials"
	"certbook/actions/internal/model/trust"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// refuseUnknownAccountsKey returns an error if sa.key has changed under a running API server, and another master
// would refuse the tokens that the new key signs. A renewal would restart the API server onto that key.
func refuseUnknownAccountsKey(ctx context.Context, p engine.Probe, layout kube.Layout) error {
	key, exists := layout.File(trust.AccountsKey(layout))
	if !exists || key.Pending {
		return nil
	}
	runtime, err := node.FindRuntime(ctx, p, layout)
	if err != nil {
		return nil // The step that restarts says what is wrong with the runtime.
	}
	running, _ := runtime.Running(ctx, p, kube.APIServer)
	if len(running) == 0 || age.OfProcess(ctx, p, running[0].StartedAt, key) != age.Older {
		return nil
	}
	own, err := credentials.Read(ctx, p)
	peers, _ := credentials.Peers(ctx, p, false) // A master that cannot be read refuses nothing.
	if err != nil || !slices.ContainsFunc(peers, own.TokensAreRefusedBy) {
		return err
	}
	return display.Errorf("%s has changed since kube-apiserver has loaded it, and another master does not trust the new key; 'certbook repair' puts back the right one", key.Path)
}
