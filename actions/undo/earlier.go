package undo

import (
	"context"

	"certbook/actions/replaced"
	"certbook/engine"
)

// Restore implements engine.Restorer.
func (a *UndoRun) Restore(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	return replaced.RestoreStep(ctx, h, earlier, false)
}
