package renew

import (
	"context"

	"certbook/actions/replaced"
	"certbook/engine"
)

// Restore implements engine.Restorer.
func (a *RenewCerts) Restore(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	return replaced.RestoreStep(ctx, h, earlier, false)
}

// Restore implements engine.Restorer.
func (a *GenKubeconfig) Restore(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	return replaced.RestoreStep(ctx, h, earlier, false)
}

// Restore implements engine.Restorer.
func (a *RenewKubeletServer) Restore(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	if err := replaced.RestoreStep(ctx, h, earlier, false); err != nil {
		return err
	}
	return a.Revert(ctx, h) // which restarts the kubelet
}
