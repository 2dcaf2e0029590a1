package engine

import (
	"cmp"
	"slices"
	"strings"

	"certbook/engine/internal/resume"
)

// loggedStep is where a step stands on a host after all attempts so far. Resuming and rolling back decide by it.
type loggedStep struct {
	play, action, on string
	resume.Times

	// The step's result. status is empty if the step has to be tried again; it is StatusFailed only with
	// on_error: warn.
	status    Status
	noticed   bool
	postponed string
	outputs   map[string]any
	digest    string // see Event.Digest
	findings  []Finding

	failed       bool // The step has failed its host by itself, not because its run ended.
	uncertain    bool // Nobody saw its last Apply end, or its last Revert succeed.
	unverified   bool // The step has not succeeded since it last began a change.
	losses       int  // The step was cut off so often in a row because its host was lost.
	endedUnseen  bool // see resume.History
	mayBeRunning bool // Its last Apply or Revert was cut off, and nothing is known to have ended that.
	harmless     bool // see Event.Harmless
	reverted     bool
	wroteFiles   bool // see resume.History
	revertGaveUp bool // The step has failed with on_error: warn, and could not be reverted.

	try     int       // It is the number of the try that has last set out to change something.
	intent  []Change  // what it last set out to change
	applied []Attempt // the attempts that may have changed something and were not reverted, oldest first
}

// cutOff reports whether the step's run ended before the step did.
func (s *loggedStep) cutOff() bool { return s.status == "" && !s.failed }

// lastApplied returns the newest entry of applied, or nil.
func (s *loggedStep) lastApplied() *Attempt {
	if len(s.applied) == 0 {
		return nil
	}
	return &s.applied[len(s.applied)-1]
}

// cutTry returns the change that a lost connection has cut off, unless a rollback has worked on it since.
func (s *loggedStep) cutTry() cutTry {
	if isOpen := s.losses > 0 && s.uncertain && s.UndoneAt < s.IntentAt && len(s.applied) > 0; !isOpen {
		return cutTry{}
	}
	return cutTry{changes: s.intent, run: s.lastApplied().Run, attempt: s.try}
}

// addStepEvent folds an event into the state of its step.
func (op *loggedOperation) addStepEvent(e Event) {
	h := op.host(e.Host)
	s := h.steps[e.Step]
	if s == nil || s.play != e.Play { // The plays that repair different runs use the same IDs.
		s = &loggedStep{play: e.Play, action: e.Action, on: e.On}
		h.steps[e.Step] = s
		play := h.play(e.Play)
		play.steps = append(play.steps, e.Step)
	}
	if !e.Due.IsZero() {
		h.due = e.Due
	}
	switch e.Kind {
	case StepOK, StepChanged, StepSkipped, StepFailed:
		s.PassedAt = op.eventNumber
		if !e.Stands {
			op.endStep(s, e)
		}
	case StepReverting, StepReverted, RevertFailed:
		op.revertStep(s, e)
	case StepIntent, StepRetry, CommandRun, FileWritten:
		if !e.Stands {
			op.workOnStep(s, e)
		}
	}
}

// inThisAttempt reports whether a time lies within the latest attempt.
func (op *loggedOperation) inThisAttempt(at int) bool { return at > op.attempt.startedAt }

// workOnStep folds an event about what a step is doing.
func (op *loggedOperation) workOnStep(s *loggedStep, e Event) {
	if op.inThisAttempt(s.PassedAt) {
		// Only a rollback works on a step that has ended. Old releases did not announce that with an event.
		if s.status != StatusFailed {
			s.UndoneAt = op.eventNumber
		}
		return
	}
	switch e.Kind {
	case StepIntent:
		op.beginChange(s, e)
	case StepRetry:
		if e.Lost {
			s.losses++
		}
		if op.sawApplyEnd(s, e) {
			s.uncertain, s.mayBeRunning = false, false
		}
		if e.Void {
			op.endChange(s, e)
		}
	case FileWritten:
		s.addWrittenFile(e)
	}
}

// sawApplyEnd reports whether the attempt that logs a failure has called Apply itself, and has seen it return.
func (op *loggedOperation) sawApplyEnd(s *loggedStep, failure Event) bool {
	return op.inThisAttempt(s.IntentAt) && !failure.CutOff
}

// beginChange folds a step's announcement that it is about to change the host.
func (op *loggedOperation) beginChange(s *loggedStep, e Event) {
	if play := op.host(e.Host).play(e.Play); !play.beganChange() {
		play.firstChange = runStep{e.Run, e.Step}
	}
	if len(e.Cleanup) > 0 {
		play := op.host(e.Host).play(e.Play)
		play.cleanup = e.Cleanup
		play.cleanupDueAt = op.eventNumber
	}
	s.harmless = e.Harmless
	isRetry := op.inThisAttempt(s.IntentAt) && len(s.applied) > 0
	if !isRetry {
		attempt := Attempt{Workspace: Workspace{Run: e.Run, On: e.On}, Changes: e.Changes, Replaced: map[string]string{}}
		s.applied = append(s.applied, attempt)
	}
	s.IntentAt = op.eventNumber
	s.lastApplied().intentAt = op.eventNumber
	s.intent = e.Changes
	s.try = e.Attempt
	s.status = ""
	s.failed = false
	s.revertGaveUp = false
	s.uncertain = true
	s.unverified = true
	s.mayBeRunning = true
}

// addWrittenFile records the hash that a file had before the step first wrote it.
func (s *loggedStep) addWrittenFile(e Event) {
	attempt := s.lastApplied()
	if attempt == nil {
		return
	}
	attempt.wroteFiles = true
	s.wroteFiles = true
	switch {
	case e.After == Withheld: // The file has a secret now, so a rollback must not log its hash either.
		attempt.Replaced[e.Path] = Withheld
	case e.Before != "" && attempt.Replaced[e.Path] == "":
		attempt.Replaced[e.Path] = e.Before
	}
}

// endStep folds the event with which a step gets its result.
func (op *loggedOperation) endStep(s *loggedStep, e Event) {
	op.endChange(s, e)
	if e.Kind != StepFailed || op.sawApplyEnd(s, e) {
		s.uncertain = false
	}
	if e.Kind == StepOK || e.Kind == StepChanged {
		s.unverified = false
	}
	s.endedUnseen = e.Ended
	s.mayBeRunning = s.mayBeRunning && s.uncertain && !s.endedUnseen
	s.losses++
	if !e.Lost {
		s.losses = 0
	}
	s.ResultAt = op.eventNumber
	s.failed = false
	s.reverted = false

	hasChanges := slices.ContainsFunc(s.applied, func(a Attempt) bool { return !a.restored })
	if e.Kind == StepSkipped && hasChanges {
		// Old releases logged a step that an earlier attempt had done like any other skipped step.
		s.status = StatusChanged
		return
	}
	s.outputs = e.Outputs
	s.digest = e.Digest
	s.findings = e.Findings
	s.noticed = e.Noticed
	s.postponed = ""
	switch {
	case e.Kind == StepSkipped:
		s.status = StatusSkipped
	case e.Tolerated:
		s.status = StatusFailed
	case e.Kind == StepFailed:
		s.status = ""
		s.failed = !e.CutOff
	case e.Kind == StepChanged, hasChanges: // An earlier attempt may have made the change without seeing it end.
		s.status = StatusChanged
	default:
		s.status = StatusOK
		s.postponed = postponement(e)
	}
}

// endChange records what has become of the change that a step had announced.
func (op *loggedOperation) endChange(s *loggedStep, e Event) {
	if play := op.host(e.Host).play(e.Play); e.Void && play.firstChange == (runStep{e.Run, e.Step}) {
		play.firstChange = runStep{}
	}
	appliedNow := op.inThisAttempt(s.IntentAt) && len(s.applied) > 0
	switch {
	case e.Void && e.Kind == StepChanged: // The step is harmless, so no attempt has left anything to undo.
		s.applied = nil
	case e.Void && appliedNow:
		s.applied = s.applied[:len(s.applied)-1]
	case appliedNow:
		s.lastApplied().Verified = e.Kind == StepChanged
	}
}

// revertStep folds an event about the rollback of a step.
func (op *loggedOperation) revertStep(s *loggedStep, e Event) {
	onlyThisStep := e.Tolerated // It has failed with on_error: warn, and the play goes on.
	s.PassedAt = op.eventNumber
	s.revertGaveUp = onlyThisStep && e.Kind == RevertFailed && !e.CutOff
	s.uncertain = e.Kind != StepReverted && !s.revertGaveUp
	s.mayBeRunning = e.Kind == StepReverting || e.CutOff
	s.findings = slices.Concat(s.findings, e.Findings)
	if e.Kind == StepReverted {
		s.applied = nil
		s.reverted = true
	}
	if !onlyThisStep {
		s.UndoneAt = op.eventNumber
		op.reopenPlay(s.play, e.Host)
	}
}

// endCommandsOn records that a run has reconnected to a machine. To take its lock back has ended the commands there.
func (op *loggedOperation) endCommandsOn(machine string) {
	for name, h := range op.hosts {
		for _, s := range h.steps {
			if cmp.Or(s.on, name) == machine {
				s.mayBeRunning = false
			}
		}
	}
}

// addRollbackEvent folds an event of 'certbook rollback'. That is a run with steps of its own; the event
// counts for the step of the operation that it names.
func (op *loggedOperation) addRollbackEvent(e Event) {
	op.eventNumber++
	if e.Kind == RunStarted {
		op.attempt.startedAt = op.eventNumber
	}
	if h := op.hosts[e.Host]; h != nil {
		e = h.itemIDs.translate(e)
	}
	if undone := op.step(e.Host, e.Undoes); undone != nil {
		switch e.Kind {
		case StepIntent:
			op.revertStep(undone, Event{Kind: StepReverting, Host: e.Host})
		case StepChanged, StepOK:
			op.revertStep(undone, Event{Kind: StepReverted, Host: e.Host})
		case StepFailed:
			undone.mayBeRunning = undone.mayBeRunning && e.CutOff
		}
	}
	if play, step, closes := strings.Cut(e.Closes, "/"); closes {
		e.Play, e.Step = play, step
		e.Void = true // What finally does is never undone.
		op.addStepEvent(e)
	}
}

// restoreFiles records that a rollback has begun to restore the files that the attempt since and all
// later ones have replaced on a host, or that it has completed this.
func (op *loggedOperation) restoreFiles(host, since string, complete bool) {
	op.eventNumber++
	for _, s := range op.host(host).steps {
		if isHarmlessCommand := len(s.applied) == 0 && !s.reverted; isHarmlessCommand && s.wroteFiles {
			s.UndoneAt = op.eventNumber
			op.reopenPlay(s.play, host)
		}
		for i := range s.applied {
			attempt := &s.applied[i]
			if attempt.Run < since { // The IDs of runs sort by time.
				continue
			}
			attempt.restored = attempt.restored || complete
			s.UndoneAt = op.eventNumber
			op.reopenPlay(s.play, host)
		}
	}
}
