package resume

import (
	"slices"
	"strings"
)

// HostPlay is one play on one host.
type HostPlay struct {
	Host           string
	Steps, Finally []Step

	// LoggedDone is set if an attempt has changed the host in this play, and has finished the play.
	LoggedDone bool
	// LoggedEnded is set if it has finished the steps, but something in finally has failed.
	LoggedEnded bool
	// HasFindings is set if the play has found problems on the host, which the resumed run must report again.
	HasFindings bool
}

// Progress is how far the earlier attempts have come with one play on one host.
type Progress struct {
	HostPlay
	play string

	// The next three fields are the milestones of a play, in the order in which it reaches them.

	// allResultsAt is the time at which the last step got its result. It is 0 unless every step has a result
	// that is still valid. A failure of another host of the batch may yet roll these steps back.
	allResultsAt int
	// stepsEnded is set if an attempt has left the steps behind for good, so that at most finally is left.
	stepsEnded bool
	// nothingLeft is set if finally has succeeded, too.
	nothingLeft bool

	// owesFinally is set if a step has done something since finally last ran to its end. That can be so at
	// any point of the play.
	owesFinally bool
}

// NewProgress finds out how far a play has come on a host. again has the steps that the user wants to
// run again, as HOST/STEP; a play with such a step is not complete.
func NewProgress(play HostPlay, again []string) *Progress {
	p := &Progress{HostPlay: play}
	p.Steps = slices.Clone(play.Steps)
	p.Finally = slices.Clone(play.Finally)
	p.markRolledBackSteps()

	mustRunAgain := func(s Step) bool { return s.outdated || slices.Contains(again, p.nameOf(s)) }
	resultsAreValid := !slices.ContainsFunc(p.Steps, mustRunAgain)
	allHaveResults := !slices.ContainsFunc(p.Steps, func(s Step) bool { return !s.hasResult() })
	if resultsAreValid && allHaveResults && len(p.Steps) > 0 {
		p.allResultsAt = p.Steps[len(p.Steps)-1].ResultAt
	}

	wentThrough, lastPassedAt := p.wentThroughSteps()
	reachedFinally := false
	for i := range p.Finally {
		step := &p.Finally[i]
		step.outdated = step.ranAt() < lastPassedAt
		reachedFinally = reachedFinally || !step.outdated
		p.owesFinally = p.owesFinally || p.Owes(*step)
	}

	// An attempt that was killed within finally has not logged the end of the play.
	killedInFinally := wentThrough && reachedFinally
	leftStepsBehind := p.LoggedEnded || killedInFinally
	p.nothingLeft = resultsAreValid && p.LoggedDone
	p.stepsEnded = p.nothingLeft || resultsAreValid && leftStepsBehind
	return p
}

// markRolledBackSteps marks the steps that have not run since a rollback worked on them or on an earlier step.
func (p *Progress) markRolledBackSteps() {
	undoneAt := 0
	for i := range p.Steps {
		step := &p.Steps[i]
		undoneAt = max(undoneAt, step.UndoneAt)
		step.outdated = step.ranAt() < undoneAt
	}
}

// wentThroughSteps reports whether one attempt went past all steps in their order, by running each or by taking
// its result from the log. lastAt is when an attempt last went past any of them. Locks do not count, because every
// attempt takes them again.
func (p *Progress) wentThroughSteps() (all bool, lastAt int) {
	all = true
	for _, step := range p.Steps {
		if step.TakesLock {
			continue
		}
		if !step.hasResult() || step.PassedAt <= lastAt {
			all = false
		}
		lastAt = max(lastAt, step.PassedAt)
	}
	return all, lastAt
}

// Done reports whether nothing of the play is left to do on the host, not even in finally.
func (p *Progress) Done() bool { return p.nothingLeft }

// Owes reports whether a step in finally has yet to run, because the play has done something since that
// step last finished.
func (p *Progress) Owes(finally Step) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool {
		ranSince := finally.hasResult() && finally.ResultAt >= s.IntentAt
		return s.beganChange() && !ranSince
	})
}

// HasChanges reports whether the steps have changed something that was not reverted.
func (p *Progress) HasChanges() bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Applied })
}

// nameOf returns HOST/STEP, which is how users name a step.
func (p *Progress) nameOf(s Step) string { return p.Host + "/" + s.ID }

// failed reports whether a step has failed, or the play was rolled back.
func (p *Progress) failed() bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Failed || s.outdated })
}

// halfDone reports whether some steps have run, and others are left.
func (p *Progress) halfDone() bool {
	if p.stepsEnded || p.allResultsAt > 0 {
		return false
	}
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Reached })
}

// hasActed reports whether a step has done something that the rest of the operation builds on: it may have left a
// change, or it has run a harmless command whose effect neither a rollback nor finally has taken back.
func (p *Progress) hasActed(s Step) bool {
	if s.Applied {
		return true
	}
	ranHarmlessCommand := s.IsCommand && !s.ReadOnly && s.beganChange()
	if !ranHarmlessCommand || s.outdated || s.Status == Skipped {
		return false
	}
	// After a failure, finally has cleaned up: a node that was drained is uncordoned again.
	cleanedUp := p.failed() && !p.owesFinally
	return !cleanedUp
}

// undoneByFinally reports whether finally may have taken back what a step has done.
func (p *Progress) undoneByFinally(s Step) bool {
	if !s.beganChange() {
		return false
	}
	// Nobody knows what finally does to the effect of a harmless command, so any step there counts.
	harmless := s.IsCommand && !s.Applied
	return slices.ContainsFunc(p.Finally, func(finally Step) bool {
		if finally.IntentAt <= s.ResultAt {
			return false
		}
		return harmless || s.Idempotent && overlap(s.Targets, finally.Targets)
	})
}

// overlap reports whether a later target has the subject of an earlier one, or names its file.
func overlap(earlier, later []Target) bool {
	for _, a := range earlier {
		for _, b := range later {
			namesFile := a.Path != "" && strings.Contains(b.Subject, a.Path)
			if a.Subject == b.Subject || namesFile {
				return true
			}
		}
	}
	return false
}

// readsRevertedResult reports whether a step has used the result of another, which a rollback has
// worked on since.
func (p *Progress) readsRevertedResult(s Step) bool {
	return slices.ContainsFunc(p.Steps, func(other Step) bool {
		isInput := other.Name != s.Name && slices.Contains(s.Reads, other.Name)
		return isInput && other.UndoneAt > s.ResultAt
	})
}
