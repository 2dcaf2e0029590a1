package launch

import (
	"context"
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
	runs := j.cluster.allRuns()
	_, keys := j.adviser().Recognize(nil, runs)
	missed := runs.MissedCleanups(keys.Has)
	return slices.DeleteFunc(missed, func(m history.MissedCleanup) bool {
		rollsItBack := m.Operation.Owns(j.origin.Undoes) && j.earlier.undo.Plan != nil
		return rollsItBack || m.Operation.Owns(j.origin.Resumes) || slices.ContainsFunc(j.earlier.madeUpFor, isSameCleanup(m))
	})
}

func isSameCleanup(a history.MissedCleanup) func(history.MissedCleanup) bool {
	return func(b history.MissedCleanup) bool {
		return a.Host == b.Host && a.Operation.Owns(b.Operation.First().ID)
	}
}

// takeOver makes a new job clean up after an operation that has stopped, on those of its hosts that are among the
// given ones. The job ends with the steps in finally that the operation has missed there.
func (j *Job) takeOver(ctx context.Context, id string, hosts []string) error {
	dir := j.cluster.runs()
	run, err := dir.Run(id)
	if err != nil {
		return err
	}
	activity, err := dir.Activity(id)
	if err != nil {
		return err
	}
	op := j.cluster.allRuns().Operation(run)
	changed := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return len(activity.Hosts[host].Changes) == 0 })
	j.origin.Displaces = map[string][]string{}
	if len(changed) > 0 { // A run that has failed has released its locks, so those do not show where it was.
		j.origin.Displaces[id] = changed
	}
	j.earlier.operation = &op
	past, err := dir.Resume(id)
	if err != nil {
		return nil //nolint:nilerr // The report of the run names the steps that were missed.
	}
	j.earlier.undo = j.cluster.undo(ctx, &history.Rollback{Run: run, Done: past.Done})
	if j.earlier.undo.Plan != nil {
		isElsewhere := func(m history.MissedCleanup) bool { return !m.Operation.Owns(id) || !slices.Contains(hosts, m.Host) }
		j.earlier.madeUpFor = slices.DeleteFunc(j.missedCleanups(), isElsewhere)
	}
	return nil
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
