package work

import (
	"cmp"
	"context"
	"slices"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/schema/display"
)

// This file decides whether a changed cluster, such as a canary, has passed. A cluster passes if it is healthy and
// still has the change. A healthy cluster whose change was undone says nothing about the playbook.

// verify checks the health of the cluster after the change of the task's rollout. The result also holds for the
// changes of other rollouts that still wait for a health check, and is stored with each of them.
func (c Cluster) verify(ctx context.Context, t fleet.Task) fleet.Report {
	changes, err := c.changes()
	if err != nil {
		return failure(err)
	}
	v := verification{cluster: c, task: t, ownChange: changeBy(changes, t.Rollout)}
	v.suspects = v.suspectsAmong(changes)
	if len(v.suspects) == 0 {
		return undone()
	}
	for _, suspect := range v.suspects {
		if suspect.open != nil { // A run has stopped halfway, so a person has to finish or undo it first.
			return c.manual(suspect.open)
		}
	}

	switch health := c.checkHealth(ctx, t, v.suspects, changes); health.Outcome {
	case fleet.Healthy, fleet.Attention, fleet.NoKubernetes: // The last two have no new damage, but prove less.
		return v.storePass(ctx, health)
	case fleet.Unhealthy:
		return v.storeFailure(ctx, health)
	default: // The check got no answer, for example because the hosts are offline.
		return health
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

// verification is one health check of a cluster, with the changes that it judges.
type verification struct {
	cluster Cluster
	task    fleet.Task

	// ownChange is the change that the task's rollout has completed, even if it was undone since. It is nil if the
	// rollout has completed none, and only verifies what earlier rollouts have left.
	ownChange *change

	// suspects are the changes that get the blame if the cluster is unhealthy.
	suspects []*change
}

// changeBy returns the change that a rollout has completed on the cluster, or nil.
func changeBy(changes []*change, rollout string) *change {
	for _, ch := range changes {
		if ch.Task.Rollout == rollout && ch.madeChange() {
			return ch
		}
	}
	return nil
}

// ownChangeIsInPlace reports whether the rollout has changed the cluster, and nothing of that was undone.
func (v verification) ownChangeIsInPlace() bool {
	return v.ownChange != nil && v.ownChange.fullyInPlace
}

// suspectsAmong returns the changes that are unproven. It adds the rollout's own change if no other change can be
// to blame, or if release 0.3.0 has made it, which stored no proof with a change.
func (v verification) suspectsAmong(changes []*change) (suspects []*change) {
	for _, ch := range changes {
		if ch.unproven() {
			suspects = append(suspects, ch)
		}
	}
	if !v.ownChangeIsInPlace() || slices.Contains(suspects, v.ownChange) {
		return suspects
	}
	if len(suspects) == 0 || v.ownChange.Proof == proofUnknown {
		return append(suspects, v.ownChange)
	}
	return suspects
}

// storePass stores that the suspects have done no harm. It returns health if the cluster has passed, and
// otherwise a report that the rollout's change is gone.
func (v verification) storePass(ctx context.Context, health fleet.Report) fleet.Report {
	own := v.ownChange
	if v.ownChangeIsInPlace() && own.WasUnhealthy {
		// Somebody has repaired the cluster. If the playbook would change it again, they have taken the change out
		// by hand. A change that has failed is a suspect, so the loop below stores this.
		own.TakenOut = !own.AlwaysDue && v.playbookIsDue(ctx)
		own.WasUnhealthy = false
	}
	for _, suspect := range v.suspects {
		if v.soaksForAnotherRollout(suspect) {
			continue
		}
		if err := suspect.prove(v.proofAfterPass(suspect, health.Outcome)); err != nil {
			return failure(err)
		}
	}
	if own == nil {
		return health
	}
	if !own.fullyInPlace || own.TakenOut {
		return undone()
	}
	return health
}

// soaksForAnotherRollout reports whether it is too early to pass a change that another rollout has made. One that
// has failed does not soak again after the repair.
func (v verification) soaksForAnotherRollout(ch *change) bool {
	if ch.Task.Rollout == v.task.Rollout || ch.Proof == proofFailed {
		return false
	}
	return ch.soakEnds().After(time.Now())
}

// proofAfterPass returns what a health check that has found no new damage proves about a change.
func (v verification) proofAfterPass(ch *change, outcome fleet.Outcome) proof {
	isCheckedAgainAfterSoak := ch == v.ownChange && v.task.BeforeSoak
	switch {
	case outcome != fleet.Healthy:
		return proofInconclusive
	case isCheckedAgainAfterSoak && !ch.TakenOut:
		return proofPending
	}
	return proofPassed
}

// storeFailure stores that the suspects have harmed the cluster. It returns health with the commands that undo
// them, the newest first.
func (v verification) storeFailure(ctx context.Context, health fleet.Report) fleet.Report {
	if v.ownChangeIsInPlace() && !v.ownChange.WasUnhealthy {
		// Some playbooks are due even with their change in place. storePass has to know that after a repair.
		v.ownChange.AlwaysDue = v.playbookIsDue(ctx)
	}
	for _, suspect := range slices.Backward(v.suspects) {
		if err := suspect.prove(proofFailed); err != nil {
			return failure(err)
		}
		for _, op := range slices.Backward(suspect.inPlace) {
			health.Run = cmp.Or(health.Run, op.Last().ID)
			if rollback := v.cluster.rollbackOf(op); rollback.HasCommand() {
				health.Next = append(health.Next, display.Message("to undo its change: %s", rollback.Command()))
			}
		}
	}
	return health
}

// playbookIsDue reports whether a plan finds something to change. It is false if the plan fails.
func (v verification) playbookIsDue(ctx context.Context) bool {
	return v.cluster.plan(ctx, v.task.Playbook).Outcome == fleet.Due
}

// undone returns the report about a cluster that no longer has the change of the task's rollout.
func undone() fleet.Report {
	reason := display.Message("its change is no longer in place, so its health proves nothing about the playbook")
	return fleet.Report{Result: fleet.Result{Outcome: fleet.Undone}, Reason: reason}
}
