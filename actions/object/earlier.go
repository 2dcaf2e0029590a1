package object

import (
	"context"
	"fmt"

	"certbook/engine"
)

// Restore implements engine.Restorer.
func (a *KubeObject) Restore(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	a.workspace = earlier.Workspace
	test := "-f"
	if !earlier.Verified { // an empty file need not mean that there was no object
		test = "-s"
	}
	if _, err := h.Query(ctx, engine.Command{Argv: []string{"test", test, h.Path(a.old())}}); err != nil {
		return fmt.Errorf("it is unknown what the object was before run %s: %w", earlier.Run, err)
	}
	a.saved = true
	return a.Revert(ctx, h)
}
