package engine

import (
	"slices"
	"strings"
)

// course is how far an operation has come with a play on a host: the facts of a [Past], in the
// order of a plan.
type course struct {
	play           *PlannedPlay
	host           string
	steps, finally []trace

	passed int  // the event with which its last step got its result; 0 if some have none
	ended  bool // every step has finished, and at most finally is left
	done   bool // nothing is left
	open   bool // a step has done something since finally last ran to its end
}

// trace is a step of a plan with its record, which is empty if no run has reached it.
type trace struct {
	*PlannedStep
	record
	bound *boundStep
	name  string // HOST/STEP
	stale bool   // since it ran, a rollback has worked on it or on a step before it
}

// course returns how far the operation has come with a play on a host.
func (p *Past) course(play *PlannedPlay, host string) *course {
	c := &course{play: play, host: host, steps: p.traces(play, host, play.Steps), finally: p.traces(play, host, play.Finally)}
	through, valid, passed := true, true, 0 // through: one run went past all steps
	for _, t := range c.steps {
		valid = valid && !t.stale && !slices.Contains(p.Again, t.name)
		if !t.locks() {
			through, passed = through && t.status != "" && t.passed > passed, max(passed, t.passed)
		}
	}
	if valid && len(c.steps) > 0 && !slices.ContainsFunc(c.steps, func(t trace) bool { return t.status == "" }) {
		c.passed = c.steps[len(c.steps)-1].ended
	}
	closing := false
	for i := range c.finally {
		t := &c.finally[i]
		t.stale = max(t.intent, t.ended) < passed // it belongs to a run that ended early
		closing = closing || !t.stale
		c.open = c.open || !c.closedBy(*t)
	}
	c.done = valid && slices.Contains(p.Done[play.Name], host)
	c.ended = c.done || valid && (through && closing || slices.Contains(p.Ended[play.Name], host))
	return c
}

func (p *Past) traces(play *PlannedPlay, host string, steps []PlannedStep) []trace {
	var list []trace
	undone := 0
	for _, step := range stepsOn(host, steps) {
		t := trace{PlannedStep: step, bound: step.bound(host), name: host + "/" + step.ID}
		if r := p.records[host][step.ID]; r != nil && r.play == play.Name {
			t.record = *r
		}
		t.applied = slices.DeleteFunc(slices.Clone(t.applied), func(a Attempt) bool {
			return t.bound.effect != Changes || a.restored && !t.isCommand()
		})
		undone = max(undone, t.undone)
		t.stale = max(t.intent, t.ended) < undone
		list = append(list, t)
	}
	return list
}

// closedBy reports whether a step in finally has finished since the play last did something.
func (c *course) closedBy(f trace) bool {
	return !slices.ContainsFunc(c.steps, func(t trace) bool { return t.intent > 0 && (f.status == "" || f.ended < t.intent) })
}

// closed reports whether finally may have taken back what a step has done: the step is a harmless
// command, or finally has changed the same thing.
func (c *course) closed(t trace) bool {
	return t.intent > 0 && slices.ContainsFunc(c.finally, func(f trace) bool {
		harmless := t.isCommand() && len(t.applied) == 0
		return f.intent > t.ended && (harmless || t.bound.repeat == RepeatChecks && overlap(t.changes, f.changes))
	})
}

// overlap reports whether a later change has the subject of an earlier one, or names its file.
func overlap(earlier, later []Change) bool {
	return slices.ContainsFunc(earlier, func(a Change) bool {
		return slices.ContainsFunc(later, func(b Change) bool {
			return a.Subject == b.Subject || a.Path != "" && strings.Contains(b.Subject, a.Path)
		})
	})
}

// acted reports whether a step has done something that the rest of the operation builds on. A
// harmless command no longer counts when the play has failed and was closed.
func (c *course) acted(t trace) bool {
	if len(t.applied) > 0 {
		return true
	}
	return t.intent > 0 && t.isCommand() && !t.asks() && !t.stale && t.status != StatusSkipped && (c.open || !c.failed())
}

// failed reports whether a step has failed, or the play was rolled back.
func (c *course) failed() bool {
	return slices.ContainsFunc(c.steps, func(t trace) bool { return t.failed || t.stale })
}

// halfway reports whether some steps have run, and others are left.
func (c *course) halfway() bool {
	return !c.ended && c.passed == 0 && slices.ContainsFunc(c.steps, func(t trace) bool { return t.play != "" })
}

// changed reports whether the steps have changed something that was not reverted.
func (c *course) changed() bool {
	return slices.ContainsFunc(c.steps, func(t trace) bool { return len(t.applied) > 0 })
}

// asks reports whether a step only looks, asks or waits.
func (t trace) asks() bool {
	return t.bound.effect == Reads || t.bound.repeat == RepeatAsks || t.bound.effect == Waits && !t.isCommand()
}

// isCommand reports whether the engine does not know what the step's action does.
func (s *PlannedStep) isCommand() bool { return s.spec.Rollback() == NotReverted }

// locks reports whether the step takes a lock, which ends with its run.
func (s *PlannedStep) locks() bool {
	_, ok := s.spec.New(Workspace{}).(RunLocker)
	return ok
}
