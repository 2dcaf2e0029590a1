package external

import (
	"context"

	"certbook/actions/replaced"
	"certbook/engine"
)

// Restore implements engine.Restorer.
func (a *InstallCerts) Restore(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	return replaced.RestoreStep(ctx, h, earlier, false)
}
