package restart

import (
	"context"

	"certbook/engine"
)

// Restore implements engine.Restorer: it notes which components an earlier run may have restarted,
// which a host without a container tool cannot tell.
func (a *RestartContainer) Restore(_ context.Context, _ engine.Host, earlier engine.Attempt) error {
	if a.restarted == nil {
		a.restarted = map[string]string{}
	}
	for _, c := range earlier.Changes {
		a.restarted[c.Subject] = c.Before["container"]
	}
	return nil
}
