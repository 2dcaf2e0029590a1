package resume

import "slices"

// Verdict says what a resumed run does with a step on a host.
type Verdict int

const (
	// Run runs the step as a new run would, beginning with its condition.
	Run Verdict = iota

	// Rerun runs the step without evaluating its condition. The condition was true for an earlier attempt,
	// and that attempt may have changed what the condition reads.
	Rerun

	// Recheck runs a check or query again, so that it can stop the run if it fails now. Expressions keep
	// seeing its first result, on which the earlier attempts have acted.
	Recheck

	// Skip does not run the step. Expressions see the result that the log has.
	Skip

	// MarkDone does not run a command, and logs it as done, because the user has said so with --done.
	MarkDone

	// AskUser keeps the run from starting. Nobody knows whether a command has had its effect, and running
	// it twice may do harm.
	AskUser
)

// verdictFromHistory returns the verdict on a step whose history counts. The first case that applies decides.
func (p *Progress) verdictFromHistory(s Step) Verdict {
	switch {
	case s.TakesLock: // The lock was released when the earlier run ended.
		return Run
	case s.outdated && !s.Applied: // A rollback has left nothing of the step.
		return Run
	case !s.hasResult() && !s.beganChange(): // The step has not done anything yet.
		return Run
	case !s.hasResult():
		return Rerun
	case p.stepsEnded, s.Postponed:
		return Skip
	case s.MayPostpone: // The step cannot stop a host that is half done, but it warns if its window has closed.
		return Run
	case s.outdated && p.canRepeatAfterRollback(s):
		return Rerun
	case s.Status == Skipped, s.Status == Tolerated:
		return Skip
	case s.ReadOnly:
		return verdictOnCheck(s)
	}
	return p.verdictOnChange(s)
}

// canRepeatAfterRollback reports whether to repeat a step whose undo has failed, or that has no undo. A command
// would have its effect twice, which is only right if it is idempotent or its input has changed.
func (p *Progress) canRepeatAfterRollback(s Step) bool {
	return !s.IsCommand || s.Idempotent || p.readsRevertedResult(s)
}

// verdictOnCheck returns the verdict on a read-only step that has succeeded.
func verdictOnCheck(s Step) Verdict {
	if s.MayFail && !s.OutputMissing { // The step could not stop the run, and nobody needs its answer.
		return Skip
	}
	return Recheck
}

// verdictOnChange returns the verdict on a change or a command that has succeeded.
func (p *Progress) verdictOnChange(s Step) Verdict {
	switch {
	case p.undoneByFinally(s):
		return Rerun
	case s.Prepares && !s.beganChange(): // The step had nothing to prepare then, but it may have now.
		return Rerun
	case !s.OutputMissing:
		return Skip
	case !s.IsCommand: // The step finds nothing left to change, and returns its outputs again.
		return Rerun
	case !s.Applied && !s.FinallyNeedsOutput:
		// A harmless command can be asked for its output again. That does not help finally, which has to
		// close what the first command has opened, such as a silence of alerts.
		return Recheck
	}
	// The output is missing, but getting it again would repeat the command's effect, and only the user may
	// decide that. A step that reads the output fails, and its error advises --again.
	return Skip
}

// answer is what the user has said about a step on the command line.
type answer struct{ again, done bool }

// withAnswer returns the verdict on a step after the user's answer. accepted is false if there is no
// answer, or if it does not apply to the step.
func withAnswer(verdict Verdict, s Step, a answer) (_ Verdict, accepted bool) {
	switch {
	case a.again == a.done: // The user has given neither flag, or both.
		return verdict, false
	case !s.hasRun(): // There is nothing to repeat or to confirm.
		return verdict, false
	case verdict == Run: // The step runs in any case, so the answer can only end the uncertainty.
		return Run, a.again || s.Uncertain
	case a.again:
		return Rerun, true
	case s.ReadOnly, s.Status == Tolerated:
		return Skip, true
	case s.IsCommand, s.RestartsEachTime:
		return MarkDone, true
	}
	return verdict, false // The state of the host says whether a change is done.
}

// MayRepeat reports whether a resumed run would repeat a step without asking, if the connection was lost while the step
// was acting. A run that has reconnected does the same. isApplied and losses are as in [History].
func MayRepeat(definition Definition, isApplied bool, losses int) bool {
	cutOff := History{Reached: true, Uncertain: true, Applied: isApplied, Losses: losses, Times: Times{IntentAt: 1}}
	step := Step{Definition: definition, History: cutOff}
	p := NewProgress(HostPlay{Steps: []Step{step}}, nil)
	return !p.mustAsk(step, p.verdictFromHistory(step))
}

// mustAsk reports whether only the user may decide about a step that would otherwise get a verdict.
func (p *Progress) mustAsk(s Step, verdict Verdict) bool {
	mayLoseWork := verdict == Skip && isPartlyUndone(s)
	mayLoop := verdict == Rerun && p.mayCutConnection(s)
	mayActTwice := verdict == Rerun && s.EndedUnseen
	return needsAnswer(s) || mayLoseWork || mayLoop || mayActTwice
}

// needsAnswer reports whether only the user can find out if a step has had its effect.
func needsAnswer(s Step) bool { return s.Uncertain && s.Applied && s.ActsEachTime }

// isPartlyUndone reports whether a rollback has restored the files of a command that has no undo. To skip the command
// would lose its work on those files, and to run it again would repeat whatever else it does.
func isPartlyUndone(s Step) bool { return s.IsCommand && s.Applied && s.outdated && s.WroteFiles }

// mayCutConnection reports whether to repeat a step could cut the connection again, and so end every resumed run in
// the same way. That is so if the step was the last one to act before the host was lost, and acts whenever it runs. A
// routine step, an idempotent command, or one that has finished on another machine gets a second try,
// because the network is the more likely cause.
func (p *Progress) mayCutConnection(s Step) bool {
	lostAt := slices.IndexFunc(p.Steps, func(other Step) bool { return other.Losses > 0 })
	for _, last := range slices.Backward(p.Steps[:lostAt+1]) {
		if last.beganChange() && !last.ReadOnly {
			hasFinishedElsewhere := s.OnOtherMachine && s.hasResult()
			getsSecondTry := s.IsRoutine || hasFinishedElsewhere || s.IsCommand && s.Idempotent
			isSuspect := !getsSecondTry || p.Steps[lostAt].Losses > 1
			return last.ID == s.ID && isSuspect && (s.IsCommand || s.RestartsEachTime)
		}
	}
	return false
}
