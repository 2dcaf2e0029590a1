package replaced

import (
	"context"
	"fmt"
	"path"
	"strconv"
	"time"

	"certbook/actions/internal/hostio/credentials"
	"certbook/engine"
	"certbook/schema"
)

// Replaced files contain private keys, so a host does not keep them for ever. These are the limits for a playbook
// without the variables keep_backups and keep_for.
const (
	KeepReplaced = 10                  // for how many runs they are kept
	KeepFor      = 90 * 24 * time.Hour // how long; their certificates have usually expired by then
)

// Saving returns the description of an action that uses a [Stash], so that its steps clean up after old runs.
func Saving(spec engine.Spec) engine.Spec {
	spec.ReadsVars = []string{"keep_backups", "keep_for"}
	spec.OldRuns = func(ctx context.Context, p engine.Probe, _ engine.Action, run string, vars map[string]any) (string, []string, error) {
		keep, most, err := limits(vars)
		if err != nil {
			return engine.ReplacedDir, nil, err
		}
		return OldRuns(ctx, p, path.Join(engine.ReplacedDir, run), keep, most)
	}
	return spec
}

// limits reads the variables. Nothing has checked them if the playbook does not declare them.
func limits(vars map[string]any) (keep int, most time.Duration, err error) {
	keep, most = KeepReplaced, KeepFor
	if value := vars["keep_backups"]; value != nil {
		if keep, err = strconv.Atoi(fmt.Sprint(value)); err != nil || keep < 0 {
			return 0, 0, fmt.Errorf("keep_backups: want 0 or more, not %v", value)
		}
	}
	if value := vars["keep_for"]; value != nil {
		duration, err := schema.ParseDuration(fmt.Sprint(value))
		if err != nil {
			return 0, 0, fmt.Errorf("keep_for: %w", err)
		}
		most = duration.Std()
	}
	return keep, most, nil
}

// OldRuns returns the parent of a run's directory, and the others there that are more than keep, or older than most;
// 0 is no limit. It leaves out those with the last copy of a trusted CA's key.
func OldRuns(ctx context.Context, p engine.Probe, run string, keep int, most time.Duration) (parent string, old []string, err error) {
	old, _, err = findOld(ctx, p, run, keep, most)
	return path.Dir(run), old, err
}

// findOld is OldRuns, and also returns the keys for which directories stay.
func findOld(ctx context.Context, p engine.Probe, run string, keep int, most time.Duration) ([]string, []credentials.LastCopy, error) {
	parent := path.Dir(run)
	out, err := p.Query(ctx, engine.Script("list old backups in "+parent, pruneKeptScript, append(PruneArgs(p, run, keep, most), "list")...))
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", parent, err)
	}
	return credentials.Prunable(ctx, p, parent, out.Stdout)
}
