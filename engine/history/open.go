package history

import (
	"cmp"
	"slices"
	"strings"

	"certbook/engine"
)

// Open returns the operations and rollbacks that have left changes halfway, oldest first. They
// stay open until they are finished or undone, or until later runs have taken their place.
func (all Runs) Open() (list []Operation) {
	seen := map[string]bool{}
	for i, r := range all {
		stopped := r.Finished.IsZero() || r.Outcome == engine.OutcomeInterrupted
		if seen[r.ID] || r.Origin.Invocation == nil || r.Outcome != engine.OutcomePartial && (!stopped || len(r.changed) == 0) {
			continue
		}
		op := all.Operation(r)
		for _, attempt := range op.Attempts {
			seen[attempt.ID] = true
		}
		isReplaced := func(op Operation) bool { return all.replaced(op, all[max(i, slices.Index(all, op.Last()))+1:]) }
		if op.Unfinished() && !isReplaced(op) && !isReplaced(op.untilLastEffect()) {
			list = append(list, op)
		}
	}
	return list
}

// untilLastEffect returns the operation without its last attempts if they have failed before any change. Somebody may
// try to resume it after another run has taken its place, and that does not open it again.
func (op Operation) untilLastEffect() Operation {
	for len(op.Attempts) > 1 && op.Last().Outcome == engine.OutcomeUnchanged {
		op.Attempts = op.Attempts[:len(op.Attempts)-1]
	}
	return op
}

// replaced reports whether later runs have taken the place of an operation on all hosts that it has
// changed: by --break-lock, or by doing the same work. Where it has stopped within a play, a run that
// found nothing to do has not: its conditions may have missed the rest.
func (all Runs) replaced(op Operation, later Runs) bool {
	first, left := op.First(), op.changedHosts()
	for _, r := range later {
		continuesAnother := r.Origin.Undoes != "" || r.Origin.Resumes != ""
		retries := first.Origin.Undoes != "" && continuesAnother && all.original(r) == all.original(first)
		isOfCluster := r.Origin.Invocation != nil && r.Cluster().Has(first.Origin.Invocation)
		if !r.succeeded() || !retries && !isOfCluster && r.Origin.Displaces[op.Last().ID] == nil {
			continue
		}
		by := Operation{Attempts: Runs{r}}
		if r.Origin.Resumes != "" {
			by = all.Operation(r)
		}
		origin := by.First().Origin
		repeats := origin.Undoes == "" && covers(by.First().work(), first.work()) && !r.isHeldBack
		repeats = repeats && !op.hasStepUnknownTo(by)
		if !origin.BreakLock && !retries && !repeats {
			continue
		}
		if origin.BreakLock && repeats && op.Last().hasOnlyLeft(by.First()) {
			return true
		}
		left = slices.DeleteFunc(left, func(host string) bool {
			return slices.Contains(by.First().Hosts, host) && (origin.BreakLock || retries || !op.Last().midway[host] || slices.Contains(by.changedHosts(), host))
		})
		if len(left) == 0 || origin.BreakLock && origin.Invocation != nil && origin.Invocation.Limit == "" { // a host may no longer exist
			return true
		}
	}
	return false
}

// hasStepUnknownTo reports whether a step of the site was not undone on a host of a later operation, and that one has not
// run the step. It then says nothing about what the step has left, such as a drained node.
func (op Operation) hasStepUnknownTo(later Operation) bool {
	if op.First().Origin.Undoes != "" { // The overlays of a rollback fit no other playbook, and a repair must end it.
		return false
	}
	isUnknown := func(step string) bool {
		host, _, _ := strings.Cut(step, "/")
		hasRunIt := func(r *Run) bool { return slices.Contains(r.ownSteps, step) }
		return slices.Contains(later.First().Hosts, host) && !slices.ContainsFunc(later.Attempts, hasRunIt)
	}
	leavesUnknown := func(r *Run) bool { return slices.ContainsFunc(r.leftSteps, isUnknown) }
	return slices.ContainsFunc(op.Attempts, leavesUnknown) && !op.First().wasClosedByEarlyRelease(later.First())
}

// wasClosedByEarlyRelease reports whether a later run had all overlays of this one, which was enough up to release 0.11.0.
// An upgrade must not open again what that has closed.
func (r *Run) wasClosedByEarlyRelease(later *Run) bool {
	overlaysOf := func(run *Run) []string { return cmp.Or(run.Origin.Invocation, &engine.Invocation{}).Overlays }
	isLacked := func(overlay string) bool { return !slices.Contains(overlaysOf(later), overlay) }
	return later.predatesBasedOn() && !slices.ContainsFunc(overlaysOf(r), isLacked)
}

// hasOnlyLeft reports whether a later run of the same playbook has all hosts on which this one has not succeeded.
func (r *Run) hasOnlyLeft(later *Run) bool {
	isLeftOut := func(host string) bool { return !slices.Contains(later.Hosts, host) }
	knowsWhatIsLeft := !r.Finished.IsZero() && len(r.hostsLeft) > 0
	return knowsWhatIsLeft && r.work() == later.work() && !slices.ContainsFunc(r.hostsLeft, isLeftOut)
}

// original returns the ID of the run with which a chain of resumes and rollbacks has begun.
func (all Runs) original(r *Run) string {
	for range all { // Forged logs could refer to each other in a circle.
		earlier := cmp.Or(r.Origin.Undoes, r.Origin.Resumes)
		i := slices.IndexFunc(all, func(other *Run) bool { return other.ID == earlier })
		if i < 0 {
			return cmp.Or(earlier, r.ID)
		}
		r = all[i]
	}
	return r.ID
}

// covers reports whether a successful run of one playbook leaves nothing of an earlier one to do. The shipped
// playbooks that renew repair a master, and prove that it works, whatever a renewal or a rollback has left there.
func covers(later, earlier string) bool {
	renewals := []string{"renew", "recover", "restore-ca", "extend-ca"}
	repaired := []string{"renew", "recover", "rollback"}
	isSame := later == earlier || later == "./"+earlier && !slices.Contains(repaired, earlier)
	return isSame || slices.Contains(renewals, later) && slices.Contains(repaired, earlier)
}
