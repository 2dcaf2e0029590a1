package history

import (
	"fmt"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/display"
)

// Operation is a run with all that resumed it, or a rollback with all that repeated it. It is resumed and rolled back
// as a whole, whichever of them is named.
type Operation struct {
	Attempts  Runs // oldest first; never empty
	Rollbacks Runs // the runs that undid it, or tried to, oldest first
}

// Operation returns the operation that a run is an attempt of.
func (all Runs) Operation(run *Run) Operation {
	find := func(id string) int { return slices.IndexFunc(all, func(r *Run) bool { return r.ID == id }) }
	if find(run.ID) < 0 { // its log is elsewhere
		all = append(slices.Clip(all), run)
	}
	// The attempts are found by their links, not by their times, because the clock may have been set back.
	seen := map[string]bool{} // Forged logs could resume each other in a circle.
	for !seen[run.ID] && find(all.continuedBy(run)) >= 0 {
		seen[run.ID] = true
		run = all[find(all.continuedBy(run))]
	}
	op := Operation{Attempts: Runs{run}}
	for i := 0; i < len(op.Attempts); i++ {
		for _, r := range all {
			if r.Origin.Undoes == run.Origin.Undoes && all.continuedBy(r) == op.Attempts[i].ID && r.ID != run.ID {
				op.Attempts = append(op.Attempts, r)
			}
		}
	}
	if op.forks() {
		slices.SortFunc(op.Attempts[1:], func(a, b *Run) int { return strings.Compare(a.ID, b.ID) })
	}
	for _, r := range all {
		if op.Attempts.has(r.Origin.Undoes) {
			op.Rollbacks = append(op.Rollbacks, r)
		}
	}
	return op
}

// continuedBy returns the ID of the attempt that a run continues, or "". A rollback continues the last one of the same
// run if that has not succeeded, nothing was resumed since, and it has all of its hosts.
func (all Runs) continuedBy(r *Run) string {
	if r.Origin.Undoes == "" {
		return r.Origin.Resumes
	}
	for _, earlier := range slices.Backward(all[:slices.IndexFunc(all, func(other *Run) bool { return other.ID == r.ID })]) {
		if earlier.Origin.Undoes != r.Origin.Undoes && earlier.Origin.Resumes == "" {
			continue
		}
		isLeftOut := func(host string) bool { return !slices.Contains(r.Hosts, host) }
		if earlier.Origin.Undoes == "" || earlier.succeeded() || slices.ContainsFunc(earlier.Hosts, isLeftOut) {
			break
		}
		return earlier.ID
	}
	return ""
}

// forks reports whether an attempt was resumed twice, which earlier versions allowed.
func (op Operation) forks() bool {
	for i, r := range op.Attempts[1:] {
		if r.Origin.Resumes != op.Attempts[i].ID {
			return true
		}
	}
	return false
}

func (all Runs) has(id string) bool {
	return slices.ContainsFunc(all, func(r *Run) bool { return r.ID == id })
}

// First returns the attempt that began the operation.
func (op Operation) First() *Run { return op.Attempts[0] }

// Last returns the newest attempt.
func (op Operation) Last() *Run { return op.Attempts[len(op.Attempts)-1] }

// Owns reports whether a run is an attempt or a rollback of the operation, so that the locks it
// left behind may be taken over.
func (op Operation) Owns(run string) bool { return op.Attempts.has(run) || op.Rollbacks.has(run) }

// changedHosts returns the hosts that any attempt has changed, or started to change.
func (op Operation) changedHosts() []string {
	var hosts []string
	for _, r := range op.Attempts {
		hosts = append(hosts, r.changedHosts()...)
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// UndoneBy returns the rollback after which nothing of the operation was left, or nil.
func (op Operation) UndoneBy() *Run {
	type change struct{ attempt, host string }
	left := map[change]bool{}
	for _, r := range op.Attempts {
		for _, host := range r.changedHosts() {
			left[change{r.ID, host}] = true
		}
	}
	for _, by := range op.Rollbacks {
		if !by.succeeded() {
			continue
		}
		for at := range left {
			// Old releases undid one attempt with all later ones. The IDs of runs sort by time.
			coversAttempt := by.Origin.Undoes <= at.attempt && at.attempt < by.ID
			if coversAttempt && slices.Contains(by.Hosts, at.host) {
				delete(left, at)
			}
		}
		if len(left) == 0 {
			return by
		}
	}
	return nil
}

// Unfinished reports whether the operation has stopped halfway, and was neither finished nor undone.
func (op Operation) Unfinished() bool {
	if op.UndoneBy() != nil || slices.ContainsFunc(op.Attempts, (*Run).succeeded) {
		return false
	}
	for _, r := range slices.Backward(op.Attempts) {
		if r.Outcome != engine.OutcomeUnchanged { // An attempt with that outcome leaves the operation as it was.
			return !r.Running && r.Outcome != engine.OutcomeReverted
		}
	}
	return false
}

// checkWhole returns an error if the log of an attempt is missing, or a run is still working on the
// operation.
func (d Dir) checkWhole(op Operation) error {
	if first := op.First(); first.Origin.Resumes != "" {
		if _, err := d.Run(first.Origin.Resumes); err != nil {
			return fmt.Errorf("run %s resumed another: %w", first.ID, err)
		}
		return fmt.Errorf("the logs of runs %s and %s say that each resumed the other", first.ID, first.Origin.Resumes)
	}
	for _, r := range slices.Concat(op.Attempts, op.Rollbacks) {
		if r.Running {
			return display.Errorf("run %s is still running; stop it first", r.ID)
		}
	}
	return nil
}

// CheckUnchanged returns an error if a run has resumed the operation or rolled it back since it was
// read, such as while a user was looking at a plan.
func (d Dir) CheckUnchanged(op Operation) error {
	all, _ := d.Runs()
	now := all.Operation(op.First())
	for _, r := range slices.Concat(now.Attempts, now.Rollbacks) {
		if !op.Owns(r.ID) {
			return display.Errorf("run %s has worked on the same operation meanwhile; try again", r.ID)
		}
	}
	return nil
}

// checkTrusted returns an error unless all logs of the operation can be trusted.
func (op Operation) checkTrusted() error {
	for _, r := range slices.Concat(op.Attempts, op.Rollbacks) {
		if err := r.checkTrusted(); err != nil {
			return err
		}
	}
	return nil
}

// past returns what the operation has done, without what its rollbacks have undone.
func (op Operation) past() (engine.Past, error) {
	var past engine.Past
	rollbacks := op.Rollbacks
	for i, attempt := range op.Attempts {
		if err := attempt.events(past.Add); err != nil {
			return past, err
		}
		// An operation can be resumed after an incomplete rollback, so rollbacks may lie between attempts.
		isBeforeNextAttempt := func(r *Run) bool { return attempt == op.Last() || r.ID < op.Attempts[i+1].ID }
		for len(rollbacks) > 0 && isBeforeNextAttempt(rollbacks[0]) {
			if err := addRollback(&past, rollbacks[0]); err != nil {
				return past, err
			}
			rollbacks = rollbacks[1:]
		}
	}
	return past, nil
}

// The play and the step of the playbook rollback that restore files.
const (
	rollbackPlay = "rollback"
	rollbackStep = "undo"
)

// addRollback adds the log of a rollback to the past of its operation. The engine does not know the
// playbook rollback, so it has to be told when the files of a host are restored.
func addRollback(past *engine.Past, rollback *Run) error {
	return rollback.events(func(e engine.Event) {
		past.AddRollback(e)
		begins := e.Kind == engine.StepIntent && e.Step == rollbackStep
		completes := e.Kind == engine.HostFinished && e.Ended
		if e.Play == rollbackPlay && (begins || completes) {
			past.Restored(e.Host, rollback.Origin.Undoes, completes)
		}
	})
}
