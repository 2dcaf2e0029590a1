package history

import (
	"maps"
	"slices"

	"certbook/engine"
)

// MissedCleanup says that an operation has not run some steps at always_after_host on a host.
type MissedCleanup struct {
	Operation Operation
	Host      string
	Steps     []string
}

// MissedCleanups returns what the operations on one cluster have missed, the newest operation first. An entry
// remains until its steps have run, its host was rolled back, or a later run with --break-lock has succeeded.
func (all Runs) MissedCleanups(isOfCluster func(*engine.Invocation) bool) []MissedCleanup {
	var list []MissedCleanup
	for _, r := range slices.Backward(all) {
		if r.Origin.Invocation == nil || !isOfCluster(r.Origin.Invocation) {
			continue
		}
		if r.succeeded() && r.Origin.BreakLock {
			break
		}
		if r.succeeded() || r.Origin.Undoes != "" {
			continue
		}
		if op := all.Operation(r); op.Last() == r {
			list = append(list, op.missedCleanups()...)
		}
	}
	return list
}

// missedCleanups returns what the operation has missed, sorted by host. It is empty while a run works on it.
func (op Operation) missedCleanups() []MissedCleanup {
	if slices.ContainsFunc(slices.Concat(op.Attempts, op.Rollbacks), func(r *Run) bool { return r.Running }) {
		return nil
	}
	past, err := op.past()
	if err != nil { // 'certbook status' names logs that cannot be read.
		return nil
	}
	var list []MissedCleanup
	missed := past.MissedCleanup()
	for _, host := range slices.Sorted(maps.Keys(missed)) {
		// A rollback runs these steps. If it lacks the documents for that, it names them for the user.
		rolledBackHost := func(r *Run) bool {
			isNewest := r.ID > op.Last().ID // The IDs of runs sort by time.
			return isNewest && r.succeeded() && slices.Contains(r.Hosts, host)
		}
		if !slices.ContainsFunc(op.Rollbacks, rolledBackHost) {
			list = append(list, MissedCleanup{Operation: op, Host: host, Steps: missed[host]})
		}
	}
	return list
}
