package work

import (
	"context"
	"errors"

	"certbook/cmd/internal/fleet"
	"certbook/playbooks/launch"
	"certbook/schema/display"
)

// A rollout whose documents are refused still recovers an expired cluster, as that cluster's own timer would.

// RecoverDespiteRefusal is for a rollout that cannot begin. It returns a line about the recovery, or "" if the cluster
// needs none, or does not allow it.
func (c Cluster) RecoverDespiteRefusal(ctx context.Context, playbook string) string {
	lock, err := c.lock(ctx)
	if err != nil {
		return "" // A recovery could not write its log either.
	}
	defer lock.Close()
	return c.recoverDespiteRefusal(ctx, playbook)
}

// refused returns the report of a run whose documents cannot be loaded.
func (c Cluster) refused(ctx context.Context, playbook string, reason error) fleet.Report {
	out := failure(reason)
	if !errors.Is(reason, launch.ErrInvalid) {
		return out
	}
	if recovery := c.recoverDespiteRefusal(ctx, playbook); recovery != "" {
		out.Reason += "\n" + recovery
	}
	return out
}

func (c Cluster) recoverDespiteRefusal(ctx context.Context, playbook string) string {
	job, err := c.loadWithOwnExchange(func(o launch.Options) (*launch.Job, error) {
		return launch.New(o).RecoveryDespiteRefusal(ctx, playbook, c.Control.Stop), nil
	})
	if job == nil && err == nil {
		return ""
	}
	var r *launch.Result
	if err == nil {
		r, err = job.Unattended(ctx, 0, c.Control)
	}
	out := concluded(r, err)
	if out.Outcome != fleet.Changed {
		return display.Message("its certificates have expired, and the recovery has not succeeded: %s", out.Reason)
	}
	return display.Message("its certificates had expired, and run %s has recovered it", out.Run)
}
