package status

import (
	"cmp"
	"slices"
	"time"

	"certbook/actions"
	"certbook/actions/certs/overview"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// Stopped is an operation that has not come to its end. check, status and the run itself all take from here
// what to do about it.
type Stopped struct {
	history.Operation
	Halfway bool // It has left changes. Otherwise it was interrupted before the first one.
}

// LastStopped returns the newest operation on a cluster that has left changes halfway. If there is none, it
// returns the last run if that was interrupted. isOfCluster is not called with nil.
func LastStopped(runs history.Runs, isOfCluster func(*engine.Invocation) bool) (s Stopped, found bool) {
	return lastStopped(runs, runs.Open(), isOfCluster)
}

func lastStopped(runs history.Runs, open []history.Operation, isOfCluster func(*engine.Invocation) bool) (s Stopped, found bool) {
	concerns := func(r *history.Run) bool { return r.Origin.Invocation != nil && isOfCluster(r.Origin.Invocation) }
	for _, op := range slices.Backward(open) {
		if concerns(op.Last()) {
			return Stopped{op, true}, true
		}
	}
	for _, r := range slices.Backward(runs) {
		if concerns(r) {
			wasStopped := r.Finished.IsZero() || r.Outcome == engine.OutcomeInterrupted
			return Stopped{Operation: runs.Operation(r)}, wasStopped && r.Resumable()
		}
	}
	return Stopped{}, false
}

// Finish returns the command that takes the operation to its end, or the zero value if there is none.
func (s Stopped) Finish(scope advice.Scope) advice.Advice {
	r := s.Last()
	if r.Resumable() {
		return scope.Complete(advice.Resume(r.ID))
	}
	if r.Origin.Undoes == "" {
		return advice.Advice{}
	}
	again := scope.Complete(advice.Rollback(r.Origin.Undoes))
	if in := r.Origin.Invocation; in != nil && in.Playbook == "rollback" { // The rollback of a rotation finds its flags itself.
		again = again.WithSettings(advice.Settings{Overlays: in.Overlays, Vars: in.Vars, Set: in.Set})
	}
	return again
}

// Undo returns the command that undoes the operation, or the zero value if that would be refused.
func (s Stopped) Undo(scope advice.Scope) advice.Advice {
	if r := s.Last(); r.Origin.Undoes == "" && CanBeUndone(r) {
		return scope.Complete(advice.Rollback(r.ID))
	}
	return advice.Advice{}
}

// CanBeUndone reports whether a rollback of a run and its earlier attempts has a chance. It has none once a
// rotation was to drop its old key, or if it would bring back a certificate that has expired.
func CanBeUndone(r *history.Run) bool {
	activity, _ := history.DirOf(r.Log).Activity(r.ID) // If the log cannot be read, the rollback says so.
	return !dropsOldKey(activity) && !replacesExpired(activity, time.Now())
}

// dropsOldKey reports whether an operation was to drop the old key of a rotation.
func dropsOldKey(activity engine.Activity) bool {
	return slices.ContainsFunc(activity.Outputs, func(outputs engine.LoggedOutputs) bool {
		return actions.RoleOf(outputs.Action) == engine.RolePlansRotation && outputs.Values["drop"] == true
	})
}

// replacesExpired reports whether an operation has begun to replace a certificate that has expired by now.
func replacesExpired(activity engine.Activity, now time.Time) bool {
	hasExpired := func(c engine.Change) bool {
		end, err := time.Parse(time.RFC3339, c.Before["not_after"])
		return err == nil && end.Before(now)
	}
	for _, host := range activity.Hosts {
		for _, change := range host.Changes {
			if slices.ContainsFunc(change.Intended, hasExpired) {
				return true
			}
		}
	}
	return false
}

// FirstStep returns what to do first on a cluster where this was found: finish the operation. If that was tried and
// has failed, or if the health gate has stopped the run, damage that a command can repair comes before another try.
func (s Stopped) FirstStep(found overview.Overview, scope advice.Scope) advice.Advice {
	r := s.Last()
	if repair := found.Repair(); s.hasFailed() && repair.HasCommand() {
		isSecondTry := r.Origin.Resumes != "" || r.Origin.Undoes != ""
		repairsMasters := repair.Runs(advice.Renew, advice.Recover, advice.Restore)
		if isSecondTry || repairsMasters && s.wasStoppedByGate() {
			return repair
		}
	}
	return cmp.Or(s.failedAgain(scope), s.Finish(scope))
}

// hasFailed reports whether the last attempt has ended by itself, and was not interrupted or killed.
func (s Stopped) hasFailed() bool {
	r := s.Last()
	return !r.Finished.IsZero() && r.Outcome != engine.OutcomeInterrupted
}

func (s Stopped) wasStoppedByGate() bool {
	_, step := s.failedStep()
	return step != nil && actions.RoleOf(step.Action) == engine.RoleGuardsHealth
}

// failedStep returns a step at which the last attempt has failed, and its host. The step is nil if there is none.
func (s Stopped) failedStep() (host string, step *engine.StepReport) {
	var replay engine.Replay
	_ = history.DirOf(s.Last().Log).Events(s.Last().ID, replay.Add) // If the log cannot be read, resume says so.
	rep := replay.Report()
	for _, host := range rep.Order {
		for _, step := range slices.Backward(rep.Steps[host]) {
			isFailure := step.Status == engine.StatusFailed && !step.Tolerated
			if isFailure && rep.Hosts[host].Err != nil {
				return host, step
			}
		}
	}
	return "", nil
}

// failedAgain returns what a person must do if a step has failed in a resumed run, and no later run has changed the
// cluster. One more resume would fail in the same way. Otherwise it returns the zero value.
func (s Stopped) failedAgain(scope advice.Scope) advice.Advice {
	isResumed := s.Last().Origin.Resumes != "" && s.Last().Resumable()
	if !isResumed || !s.hasFailed() {
		return advice.Advice{}
	}
	host, step := s.failedStep()
	if step == nil || s.wasRepairedSince() {
		return advice.Advice{}
	}
	return advice.Manual(display.Message("resuming has failed at step %s on %s: %s; fix that by hand, and only then try again with '%s'",
		step.ID, host, display.Short(display.Line(step.Reason), maxLine), s.Finish(scope).Command()))
}

// wasRepairedSince reports whether a run has replaced files on the cluster, and has succeeded, after the last attempt.
func (s Stopped) wasRepairedSince() bool {
	last := s.Last()
	runs, _ := history.DirOf(last.Log).Runs() // 'certbook status' names logs that cannot be read.
	return slices.ContainsFunc(runs, func(r *history.Run) bool {
		isOfCluster := r.Origin.Invocation != nil && keyOf(r.Origin.Invocation) == keyOf(last.Origin.Invocation)
		hasRepaired := r.Outcome == engine.OutcomeOK && r.HasReplaced()
		return isOfCluster && hasRepaired && r.Started.After(last.Started)
	})
}

// Defer returns the findings of a host with first in place of each run that has to wait for it. An operation
// without changes only takes the place of a new run of its own playbook.
func (s Stopped) Defer(findings []engine.Finding, first advice.Advice) []engine.Finding {
	findings = slices.Clone(findings)
	for i, f := range findings {
		fix := f.Advised()
		waits := s.Halfway && fix.Verb == advice.VerbRun || fix.Runs(s.Last().Origin.Playbook)
		if waits && first.HasCommand() && fix != first {
			findings[i] = f.After(first)
		}
	}
	return findings
}

// Finding reports the operation, with the first step as its advice.
func (s Stopped) Finding(first advice.Advice) engine.Finding {
	if first.IsZero() {
		first = advice.Manual(display.Message("start a new run with the same flags, and add --break-lock"))
	}
	return engine.Finding{What: s.unfinished().String()}.After(first)
}

func (s Stopped) unfinished() Unfinished {
	r := s.Last()
	return Unfinished{Run: r.ID, Playbook: r.Origin.Playbook, Ended: r.Ended()}
}
