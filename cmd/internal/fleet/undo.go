package fleet

import (
	"slices"
	"time"
)

// RollbackPlaybook is the shipped playbook with which 'certbook rollback' undoes one run.
const RollbackPlaybook = "rollback"

// Reversed returns the fleet in the order of a rollback: the last wave first. Each wave keeps its
// parallelism and its budget. None soaks, as a rollback checks the health of each host itself, and none
// needs an approval, as the whole plan is confirmed beforehand.
func (f *Fleet) Reversed() *Fleet {
	reversed := *f
	reversed.Waves = slices.Clone(f.Waves)
	slices.Reverse(reversed.Waves)
	for i := range reversed.Waves {
		reversed.Waves[i].Soak = 0
		reversed.Waves[i].Approval = false
	}
	reversed.Clusters = slices.Clone(f.Clusters)
	for i, c := range f.Clusters {
		reversed.Clusters[i].Wave = len(f.Waves) - 1 - c.Wave
	}
	return &reversed
}

// Rollback returns a rollout that undoes another. f comes from [Fleet.Reversed].
func (f *Fleet) Rollback(id, undo string, now time.Time) *Rollout {
	r := f.Rollout(id, RollbackPlaybook, now)
	r.Undo = undo
	return r
}
