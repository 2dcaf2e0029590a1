package gate

import (
	"context"
	"time"

	"certbook/engine"
)

// Take is [LockCluster.Acquire].
//
// Deprecated: use that.
func (a *LockCluster) Take(ctx context.Context, h engine.Host) (engine.Result, time.Duration, error) {
	return a.Acquire(ctx, h)
}
