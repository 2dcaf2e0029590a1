package files

import (
	"context"

	"certbook/engine"
)

// Refusal returns the error of Check for a copy between two machines.
//
// Deprecated: use Check.
func (a *CopyFile) Refusal(ctx context.Context, p engine.Probe) (err error) {
	if a.Describe().IsCheckedEarly {
		_, err = a.Check(ctx, p)
	}
	return err
}

// IsOptional reports whether the step succeeds even if a copy fails.
//
// Deprecated: use the field Optional.
func (a *CopyFile) IsOptional() bool { return a.Optional }

// Pruned returns the old versions of a fetched file that the step removes.
//
// Deprecated: the report of the step has them.
func (a *CopyFile) Pruned() []string { return a.pruned }
