package engine

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"
)

// replayedHost is what the events of an operation say about a host. Times are those of Replay.clock.
type replayedHost struct {
	outcome      Outcome
	err, dialErr error
	findings     []actionFinding // from before the events
	due          time.Time       // likewise

	started time.Time // of the current step
	intent  []Change  // likewise

	steps   []*replayedStep
	latest  map[[2]string]*replayedStep // by play and step
	changes []replayedChange
	found   []observation
}

// replayedStep is how a step has ended in the operation.
type replayedStep struct {
	StepReport
	run      string
	at       int
	evidence bool // its outputs describe the host
}

// replayedChange is an attempt to change the host, from its intent on.
type replayedChange struct {
	run, step string
	intent    []Change
	outdates  bool // see Spec.Outdates
	at        int
	undoneAt  int  // when a rollback has last worked on it, or 0
	undone    bool // that has succeeded
}

// observation is what a step has found, even if a later attempt has repeated the step.
type observation struct {
	step      *PlannedStep
	at        int
	status    Status
	tolerated bool
	findings  []Finding
	due       time.Time
}

var endOfStep = map[Kind]Status{
	StepOK: StatusOK, StepChanged: StatusChanged, StepSkipped: StatusSkipped, StepFailed: StatusFailed, StepPlanned: StatusPlanned, StepPending: StatusPending,
}

func (h *replayedHost) add(e Event, spec Spec, now int) {
	if spec.New == nil { // a plug-in, or an action of another version
		spec.New = func(Workspace) Action { return nil }
	}
	switch e.Kind {
	case HostUnreachable:
		h.dialErr = errors.New(e.Error)
		h.err, h.outcome = h.dialErr, OutcomeUnchanged
	case HostLocked:
		h.err, h.outcome = errors.New(e.Error), OutcomeUnchanged
	case HostFinished:
		if h.outcome = e.Outcome; e.Error != "" {
			h.err = errors.New(e.Error)
		}
	case StepStarted:
		h.started, h.intent = e.Time, nil
	case StepIntent:
		h.intent, h.outcome = e.Changes, OutcomeStopped // until the play ends there
		h.changes = append(h.changes, replayedChange{run: e.Run, step: e.Step, intent: e.Changes, outdates: spec.Outdates, at: now})
	case StepReverting, StepReverted, RevertFailed:
		h.revert(e, now)
	}
	status, ends := endOfStep[e.Kind]
	if ends && !h.end(e, spec, status, now) {
		return
	}
	if ends || e.Kind == RevertFailed {
		h.found = append(h.found, observation{&PlannedStep{Action: e.Action, spec: spec}, now, status, e.Tolerated, e.Findings, e.Due})
	}
}

func (h *replayedHost) revert(e Event, now int) {
	for i := range h.changes {
		if c := &h.changes[i]; c.step == e.Step && !c.undone {
			c.undoneAt, c.undone = now, e.Kind == StepReverted
		}
	}
	for _, s := range h.steps {
		if s.ID == e.Step && e.Kind == StepReverted && !e.Tolerated {
			s.Status, s.Tolerated = StatusReverted, false
		}
	}
}

// end processes the last event of a step, and reports whether it says anything new. It replaces what
// earlier attempts have said about the step, but their changes remain.
func (h *replayedHost) end(e Event, spec Spec, status Status, now int) bool {
	if e.Void {
		h.changes = slices.DeleteFunc(h.changes, func(c replayedChange) bool { return c.run == e.Run && c.step == e.Step })
	}
	key := [2]string{e.Play, e.Step}
	s, old := &replayedStep{h.stepReport(e, spec, status), e.Run, now, spec.Logged}, h.latest[key]
	earlier := slices.IndexFunc(h.changes, func(c replayedChange) bool { return c.step == e.Step && c.run != e.Run && !c.undone })
	if status == StatusOK && earlier >= 0 { // that attempt has made the change, even if it did not see the step end
		s.Status, s.Changes = StatusChanged, h.changes[earlier].intent
	}
	switch {
	case old == nil, old.Status == StatusChanged && status == StatusFailed, old.evidence && old.Status == StatusOK && status != StatusSkipped:
		h.steps, h.latest[key] = append(h.steps, s), s
	case status == StatusSkipped && (e.Stands || old.Status == StatusChanged || old.Status == StatusOK):
		return false
	case old.Status != StatusChanged:
		h.steps, h.latest[key] = append(slices.DeleteFunc(h.steps, func(s *replayedStep) bool { return s == old }), s), s
	case status == StatusChanged:
		again := func(c Change) bool {
			return slices.ContainsFunc(s.Done, func(now Change) bool { return now.Subject == c.Subject })
		}
		s.Done = append(slices.DeleteFunc(slices.Clone(old.Done), again), s.Done...)
		*old = *s
	}
	return true
}

func (h *replayedHost) stepReport(e Event, spec Spec, status Status) StepReport {
	s := StepReport{
		ID: e.Step, Action: e.Action, On: e.On, Play: e.Play, Effect: spec.Effect, Verb: spec.Verb, Object: spec.Object, Status: status,
		Reason: cmp.Or(e.Error, e.Message), Disabled: e.Disabled, Tolerated: e.Tolerated, Changes: e.Changes, Done: e.Done, Warnings: e.Warnings,
		Outputs: loggedOutputs(e.Outputs, spec.Outputs), logged: e.Outputs, Started: h.started, Duration: time.Duration(e.Millis) * time.Millisecond,
	}
	if action := spec.New(Workspace{}); action != nil {
		s.Effect = spec.effect(action)
	}
	if status == StatusChanged {
		s.Changes = h.intent
	}
	if reason, found := strings.CutPrefix(e.Message, notNow); found && status == StatusOK {
		s.Postponed = reason
	}
	return s
}

// rolledBack reports whether the state of the host at a time was rolled back later.
func (h *replayedHost) rolledBack(at int) bool {
	return slices.ContainsFunc(h.changes, func(c replayedChange) bool { return c.at < at && at < c.undoneAt })
}

// changedSince reports whether a later change that outdates evidence may still be in place.
func (h *replayedHost) changedSince(at int) bool {
	return slices.ContainsFunc(h.changes, func(c replayedChange) bool { return c.outdates && at < c.at && !c.undone })
}

func (h *replayedHost) report() (*HostReport, []*StepReport) {
	var steps []*StepReport
	for _, s := range h.steps {
		step := s.StepReport
		step.Discarded = s.evidence && h.rolledBack(s.at)
		step.Outdated = step.Discarded || s.evidence && h.changedSince(s.at)
		steps = append(steps, &step)
	}
	now := hostState{findings: slices.Clone(h.findings), due: h.due}
	for _, o := range h.found {
		if o.step.spec.Logged && !o.tolerated && h.rolledBack(o.at) {
			continue
		}
		if now.addFindings(o.step, o.status, o.tolerated, o.findings); !o.due.IsZero() && !h.rolledBack(o.at) {
			now.due = o.due
		}
	}
	return &HostReport{Outcome: h.outcome, Err: h.err, Findings: now.openFindings(), Unreachable: h.dialErr != nil, Due: now.due, Outdated: h.changedSince(0)}, steps
}
