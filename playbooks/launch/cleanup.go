package launch

import (
	"slices"

	"certbook/engine/history"
)

// A run that has missed its steps at always_after_host may have left a master drained. A new run would then drain
// the next one, so it is refused. Runs that must go on anyway name those steps for the user.

// neverHeldUp are the playbooks for emergencies, and those that do not change the cluster.
var neverHeldUp = []string{"recover", "rollback", checkPlaybook, "prune"}

// missedCleanups returns the steps that earlier runs on the cluster have missed, and that this job will not run.
func (j *Job) missedCleanups() []history.MissedCleanup {
	if j.skipsStatus {
		return nil
	}
	missed := j.cluster.allRuns().MissedCleanups(j.adviser().IsOfCluster)
	return slices.DeleteFunc(missed, func(m history.MissedCleanup) bool {
		rollsItBack := m.Operation.Owns(j.origin.Undoes) && j.earlier.undo.Plan != nil
		return rollsItBack || m.Operation.Owns(j.origin.Resumes)
	})
}

// cleanupRefusal returns why the job must not begin, or nil if it may.
func (j *Job) cleanupRefusal(missed []history.MissedCleanup) error {
	isNewRun := j.origin.Resumes == "" && j.origin.Undoes == ""
	mayGoOn := j.cluster.opt.BreakLock || slices.Contains(neverHeldUp, j.BasedOn())
	if len(missed) == 0 || !isNewRun || mayGoOn {
		return nil
	}
	return j.adviser().MissedCleanupError(missed)
}
