package engine

import (
	"errors"
	"slices"
	"time"
)

// loggedOperation is the state that the events of an operation add up to. An operation is a run together
// with the runs that resumed it; each of these is an attempt.
//
// Its method add is the only fold of the log. Everything else reads this state through one of three views:
// [Past] for resuming and rolling back, [Replay] for reports, and [Activity] for what the steps have done.
//
// The times in this state whose names end in At are numbers of events, because the clocks of different
// attempts cannot be compared. Zero means never.
type loggedOperation struct {
	eventNumber int // of the latest event; the first one has 1
	attempt     loggedAttempt

	hosts map[string]*loggedHost
	order []string // the hosts that the attempts have worked on, without those that they only read

	// These have, by play, the hosts on which the play has changed something and all of its steps have finished.
	playDone      map[string][]string // Its finally has succeeded too. This is Past.Done.
	finallyFailed map[string][]string // Something in its finally has failed. This is Past.Ended.

	// See Activity for these.
	outputs  []LoggedOutputs
	commands []LoggedCommand
	files    []LoggedFile
}

// loggedAttempt is the latest attempt of an operation.
type loggedAttempt struct {
	id        string
	origin    Origin
	startedAt int
	started   time.Time
	plays     []PlayReport
	warnings  []string

	interrupted bool

	// These are set when the attempt finishes.
	finished      time.Time
	outcome       Outcome
	left          []string
	attentionOnly bool // All of its failures only ask for attention; see AttentionError.
	stop          gateStop
	locked        bool // It has failed because another run was working.
}

// loggedHost is what the events say about one host.
type loggedHost struct {
	listed    bool // The host is in loggedOperation.order.
	isLeftOut bool // It is in Origin.LeftOut.
	outcome   Outcome
	err       error // of the latest attempt
	dialErr   error // of the latest attempt

	plays map[string]*loggedPlay
	steps map[string]*loggedStep // by ID
	due   time.Time              // the last that any step has reported

	itemIDs itemIDs

	timeline
}

// loggedPlay is what the events say about one play on one host.
type loggedPlay struct {
	steps []string // These are the IDs of the steps that have been reached. A later play may have reused one.

	firstChange runStep // the step that first began to change the host; zero if there is none
	closedAt    int     // The play ended here at this time, and no step was cut off.
	open        bool    // A step has begun to act, and the play has not succeeded since.

	// cleanup has the IDs of the steps at always_after_host, such as an uncordon. cleanupDueAt is when another
	// step of the play last began to act. A cleanup step without a result from after that time was missed.
	cleanup      []string
	cleanupDueAt int
}

// runStep identifies a step in one attempt.
type runStep struct{ run, step string }

func (p *loggedPlay) beganChange() bool { return p.firstChange != runStep{} }

func newLoggedOperation() *loggedOperation {
	return &loggedOperation{
		hosts:         map[string]*loggedHost{},
		playDone:      map[string][]string{},
		finallyFailed: map[string][]string{},
	}
}

// add folds the next event into the state. spec describes the event's action; it is zero if that is unknown.
func (op *loggedOperation) add(e Event, spec Spec) {
	op.eventNumber++
	if e.Step != "" {
		e = op.host(e.Host).itemIDs.translate(e)
	}
	switch e.Kind {
	case RunStarted, PlayStarted, BatchStarted, Interrupted, Notified, RunFinished:
		op.addRunEvent(e)
	case HostConnected, HostUnreachable, HostLocked, LockTakenOver, LockLost, HostFinished:
		op.addHostEvent(e)
	case stepRechecked:
		op.host(e.Host).addRecheck(e, spec, op.eventNumber)
	case Reconnected:
		op.endCommandsOn(e.Host)
	default:
		if e.Step != "" {
			op.addStepEvent(e)
		}
		op.host(e.Host).addToTimeline(e, spec, op.eventNumber)
		op.addDetails(e)
	}
}

// addDetails keeps the outputs, commands and files of steps.
func (op *loggedOperation) addDetails(e Event) {
	switch {
	case len(e.Outputs) > 0:
		op.outputs = append(op.outputs, LoggedOutputs{Host: e.Host, Action: e.Action, Values: e.Outputs})
	case e.Argv != "":
		failed := e.Code != 0 || e.Error != ""
		op.commands = append(op.commands, LoggedCommand{Host: e.Host, Action: e.Action, Line: e.Argv, Failed: failed})
	case e.Kind == FileWritten:
		op.files = append(op.files, LoggedFile{Host: e.Host, Action: e.Action, Path: e.Path})
	}
}

// addRunEvent folds an event that is about a whole attempt.
func (op *loggedOperation) addRunEvent(e Event) {
	attempt := &op.attempt
	switch e.Kind {
	case RunStarted:
		op.beginAttempt(e)
	case PlayStarted:
		attempt.plays = append(attempt.plays, PlayReport{Name: e.Play, Batches: [][]string{e.Hosts}})
	case Interrupted:
		attempt.interrupted = true
	case RunFinished:
		attempt.finished = e.Time
		attempt.outcome = e.Outcome
		attempt.left = e.Left
		attempt.attentionOnly = e.Waits // The format of the log keeps the former name of Report.AttentionOnly.
		attempt.stop = gateStop(e.Stopped)
		attempt.locked = e.Locked
	}
}

// beginAttempt starts the next attempt. Hosts that it does not work on keep their outcome.
func (op *loggedOperation) beginAttempt(e Event) {
	op.attempt = loggedAttempt{id: e.Run, started: e.Time, startedAt: op.eventNumber, warnings: e.Warnings}
	if e.Origin != nil {
		op.attempt.origin = *e.Origin
	}
	for _, h := range op.hosts {
		h.err = nil
		h.dialErr = nil
	}
	for _, name := range op.attempt.origin.LeftOut {
		op.host(name).isLeftOut = true
	}
	for _, name := range e.Hosts {
		h := op.host(name)
		if !h.listed {
			h.listed = true
			op.order = append(op.order, name)
		}
		h.outcome = OutcomeNotReached
	}
}

// addHostEvent folds an event that is about a host, but not about a step.
func (op *loggedOperation) addHostEvent(e Event) {
	h := op.host(e.Host)
	switch e.Kind {
	case LockTakenOver:
		if brokeLock(e) {
			op.attempt.origin.BreakLock = true
		}
	case LockLost:
		op.attempt.warnings = slices.Concat(op.attempt.warnings, e.Warnings)
	case HostUnreachable:
		h.dialErr = errors.New(e.Error)
		h.err = h.dialErr
		h.outcome = OutcomeUnchanged
	case HostLocked: // This run has failed to lock the host, because another run holds the lock.
		h.err = errors.New(e.Error)
		h.outcome = OutcomeUnchanged
	case HostFinished:
		h.outcome = e.Outcome
		h.changing = ""
		if e.Error != "" {
			h.err = errors.New(e.Error)
		}
		op.finishPlay(h, e)
	}
}

// finishPlay folds the end of a play on a host.
func (op *loggedOperation) finishPlay(h *loggedHost, e Event) {
	cutOff := false
	rolledBack := false
	play := h.play(e.Play)
	for _, id := range play.steps {
		if step := h.steps[id]; step.play == e.Play {
			cutOff = cutOff || step.cutOff()
			rolledBack = rolledBack || step.UndoneAt > step.ResultAt
		}
	}
	if !cutOff {
		play.closedAt = op.eventNumber
	}
	if e.Outcome == OutcomeOK {
		play.open = false
	}

	op.reopenPlay(e.Play, e.Host)
	if !e.Ended { // Some steps have failed or are left, so a resumed run has to go through the play.
		return
	}
	if !play.beganChange() { // A play that has changed nothing can simply run again.
		return
	}
	switch {
	case e.Outcome == OutcomeOK:
		op.playDone[e.Play] = append(op.playDone[e.Play], e.Host)
	case !rolledBack: // All steps have finished and stay in place, so the failure was in finally.
		op.finallyFailed[e.Play] = append(op.finallyFailed[e.Play], e.Host)
	}
}

// reopenPlay forgets that the steps of a play have finished on a host.
func (op *loggedOperation) reopenPlay(play, host string) {
	for _, hosts := range []map[string][]string{op.playDone, op.finallyFailed} {
		if i := slices.Index(hosts[play], host); i >= 0 {
			hosts[play] = slices.Delete(hosts[play], i, i+1)
		}
	}
}

// host returns the state of a host, which it creates if necessary.
func (op *loggedOperation) host(name string) *loggedHost {
	if op.hosts[name] == nil {
		op.hosts[name] = &loggedHost{plays: map[string]*loggedPlay{}, steps: map[string]*loggedStep{}}
	}
	return op.hosts[name]
}

// play returns the state of a play, which it creates if necessary.
func (h *loggedHost) play(name string) *loggedPlay {
	if h.plays[name] == nil {
		h.plays[name] = &loggedPlay{}
	}
	return h.plays[name]
}

// step returns the state of a step on a host, or nil if no attempt has reached it.
func (op *loggedOperation) step(host, id string) *loggedStep {
	if h := op.hosts[host]; h != nil {
		return h.steps[id]
	}
	return nil
}
