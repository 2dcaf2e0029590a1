package files

import (
	"context"

	"certbook/actions/replaced"
	"certbook/engine"
)

// Restore implements engine.Restorer.
func (a *CopyFile) Restore(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	return replaced.RestoreStep(ctx, h, earlier, a.Optional)
}

// Restore implements engine.Restorer.
func (a *WriteFile) Restore(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	return replaced.RestoreStep(ctx, h, earlier, false)
}

// Restore implements engine.Restorer.
func (a *RestoreDir) Restore(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	return replaced.RestoreStep(ctx, h, earlier, false)
}

// Restore implements engine.Restorer. It does not restore the directory: the copy may be weeks old,
// and would undo what others have done since. Each step restores its own files.
func (a *BackupDir) Restore(context.Context, engine.Host, engine.Attempt) error { return nil }
