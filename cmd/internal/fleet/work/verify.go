package work

import (
	"cmp"
	"context"
	"slices"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/schema/display"
)

// verify finds out whether the cluster is healthy after the change of the task's rollout, and after all
// others that are unproven. It stores the answer with them.
func (c Cluster) verify(ctx context.Context, t fleet.Task) fleet.Report {
	changes, err := c.changes()
	if err != nil {
		return failure(err)
	}
	own := changeBy(changes, t.Rollout)
	suspects := suspectsAmong(changes, own)
	if len(suspects) == 0 {
		return undone()
	}
	for _, ch := range suspects {
		if ch.open != nil {
			return c.manual(ch.open)
		}
	}

	switch out := c.checkHealth(ctx, t, suspects, changes); out.Outcome {
	case fleet.Healthy, fleet.Attention, fleet.NoKubernetes:
		return c.notePass(ctx, t, out, own, suspects)
	case fleet.Unhealthy:
		return c.noteFailure(ctx, t, out, own, suspects)
	default: // The check has found nothing out.
		return out
	}
}

// recheck finds out whether the cluster is healthy now, before later ones are changed.
func (c Cluster) recheck(ctx context.Context, t fleet.Task) fleet.Report {
	if t.AfterChange {
		return c.verify(ctx, t)
	}
	changes, err := c.changes()
	if err != nil {
		return failure(err)
	}
	return c.checkHealth(ctx, t, nil, changes)
}

// changeBy returns the change that a rollout has completed on the cluster, even if it was undone since, or nil.
func changeBy(changes []*change, rollout string) *change {
	for _, ch := range changes {
		if ch.Task.Rollout == rollout && ch.madeChange() {
			return ch
		}
	}
	return nil
}

// suspectsAmong returns the changes that are to blame if the cluster is unhealthy: the unproven ones. The rollout's
// own change, which may be nil, is a suspect if there is no other, or if nothing is stored about its proof.
func suspectsAmong(changes []*change, own *change) (suspects []*change) {
	for _, ch := range changes {
		if ch.unproven() {
			suspects = append(suspects, ch)
		}
	}
	if !own.isWhole() || slices.Contains(suspects, own) {
		return suspects
	}
	if len(suspects) == 0 || own.Proof == proofUnknown {
		return append(suspects, own)
	}
	return suspects
}

// isWhole reports whether there is a change, and the cluster still has all of it.
func (ch *change) isWhole() bool { return ch != nil && ch.whole }

// notePass stores that the suspects have done no harm, except for those that still have to soak. The cluster only
// passes if it still has the rollout's own change.
func (c Cluster) notePass(ctx context.Context, t fleet.Task, out fleet.Report, own *change, suspects []*change) fleet.Report {
	if own.isWhole() && own.WasUnhealthy { // Whoever has repaired the cluster may have taken the change out.
		own.TakenOut = !own.AlwaysDue && c.isDue(ctx, t.Playbook)
		own.WasUnhealthy = false
	}
	for _, ch := range suspects {
		found := proofPassed
		switch {
		case out.Outcome != fleet.Healthy:
			found = proofInconclusive
		case ch == own && t.BeforeSoak && !ch.TakenOut:
			found = proofPending
		}
		stillSoaks := ch.Task.Rollout != t.Rollout && ch.Proof != proofFailed && ch.soakEnds().After(time.Now())
		if stillSoaks {
			continue
		}
		if err := ch.prove(found); err != nil {
			return failure(err)
		}
	}
	if own != nil && (!own.whole || own.TakenOut) {
		return undone()
	}
	return out
}

// noteFailure stores that the suspects have harmed the cluster, and adds the commands that undo them, the newest first.
func (c Cluster) noteFailure(ctx context.Context, t fleet.Task, out fleet.Report, own *change, suspects []*change) fleet.Report {
	if own.isWhole() && !own.WasUnhealthy {
		own.AlwaysDue = c.isDue(ctx, t.Playbook)
	}
	for _, ch := range slices.Backward(suspects) {
		if err := ch.prove(proofFailed); err != nil {
			return failure(err)
		}
		for _, op := range slices.Backward(ch.inPlace) {
			out.Run = cmp.Or(out.Run, op.Last().ID)
			out.Next = append(out.Next, display.Message("to undo its change: %s", c.command("rollback", op.Last())))
		}
	}
	return out
}

func (c Cluster) isDue(ctx context.Context, playbook string) bool {
	return c.plan(ctx, playbook).Outcome == fleet.Due
}

// undone returns the report about a cluster that no longer has the change of the task's rollout.
func undone() fleet.Report {
	reason := display.Message("its change is no longer in place, so its health proves nothing about the playbook")
	return fleet.Report{Result: fleet.Result{Outcome: fleet.Undone}, Reason: reason}
}
