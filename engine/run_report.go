package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"certbook/schema/advice"
	"certbook/schema/display"

	"github.com/hashicorp/go-multierror"
)

// Report is how a run ended, together with the runs that it resumed.
type Report struct {
	Run           RunInfo
	Ended         time.Time
	Outcome       Outcome
	Err           error                    // the errors of all failed hosts
	AttentionOnly bool                     // all failures are AttentionErrors
	Left          []string                 // what was not done: host/step
	Hosts         map[string]*HostReport   // all hosts that the plan works on
	Order         []string                 // their names in the order of the plan
	Steps         map[string][]*StepReport // by host, in order
	Plays         []PlayReport             // in order
	Route         []advice.Step            // what to do about the findings, in order
	Warnings      []string                 // about the documents and the locks of a run; the steps have all others

	// LeftOut has the hosts of [Origin.LeftOut], with what steps have read there. It is nil if there are none.
	LeftOut *Report

	stop gateStop
}

// PlayReport is a play with the hosts that it works on.
type PlayReport struct {
	Name    string
	Group   string     // what the playbook selects: a group, a host, or a list of these
	Batches [][]string // host names; one batch after the other
}

// AttentionError fails a step because somebody has to do something elsewhere first.
// Nothing is broken, and the same run can continue later.
type AttentionError struct {
	What     string
	Declined bool // The user has answered a question with no.
}

func (e *AttentionError) Error() string { return e.What }

// ObsoleteError fails a step because other runs have overtaken what its operation has planned. Resuming
// again cannot help, and nothing is reverted on that host. What says which command to run instead.
type ObsoleteError struct{ What string }

func (e *ObsoleteError) Error() string { return e.What }

// HostReport is how a run ended on one host.
type HostReport struct {
	Outcome     Outcome
	Err         error
	Findings    []Finding // problems that are still there
	Unreachable bool      // connecting to it failed
	Due         time.Time // when a run will next have something to do there; zero if unknown
	Outdated    bool      // evidence from before the operation may no longer be true
	Unchecked   []string  // other masters of its cluster, whose files were not checked

	// These have the IDs of the steps that a rollback has left for a person to undo. Logs do not have them.
	WithoutUndo []string // They have no undo.
	FailedUndo  []string // Their undo has failed, or 'certbook rollback' could not undo them.

	UncheckedWorkers map[string]string // why workers of the inventory could not be checked, by name; on one master only

	UncheckedEtcdHosts map[string]string // the same for the hosts of the group etcd, if a check has tried them
}

// StepReport is how one step ended on one host.
type StepReport struct {
	ID, Action   string
	Name         string // a title, or ""
	On           string // the machine on which it runs if that is not the host, see PlannedStep.On
	Play         string
	Effect       Effect // of the action with these arguments
	Verb, Object string // of the action's Spec
	Role         Role   // of the action's Spec
	Status       Status
	Reason       string // why it was skipped, failed or is pending
	Disabled     bool   // it was skipped because an overlay disables it
	Unmet        bool   // it was skipped because a condition that the user has written is false; logs do not have this
	Finally      bool   // it is in finally of its play
	FromOverlay  bool   // an overlay of the user has inserted it, see Runner.FromOverlay
	IsBuiltIn    bool   // Certbook's own playbooks have it, so its ID tells the user nothing; logs do not have this
	Tolerated    bool   // it failed with on_error: warn, and the run continued
	Postponed    string // why this step has ended the play on the host, to be done by a later run
	Gate         bool   // it is a gate, or only looks something up for one
	Withheld     string // the program that the plan did not run, because a document names it
	DependsOn    string // if it is pending: the step whose result decides what it does, if that is known
	Subject      string // if it is pending: the file or service that its arguments name, or ""
	Outage       Cost   // if it is pending: the service that it would stop, and for how long
	Changes      []Change
	Done         []Change
	SavesIn      string   // where on the host it keeps backups or replaced files, or ""; logs do not have this
	Removed      []string // the directories of old runs that were removed after it; in a plan, that would be
	Restarts     []string // what its changes restart; if it is pending, all that it may restart
	Warnings     []string
	Printed      string // the text that it shows, such as the output of a command
	Outputs      any
	Outdated     bool // its outputs are evidence, and the host has changed since
	Discarded    bool // they even describe a state that was rolled back
	Started      time.Time
	Duration     time.Duration // of all attempts, with the pauses between them

	guards guarded   // what the step guards, or the gate that has held it back
	until  time.Time // see Result.Until

	isLeftOut bool // see Report.HasLeftOutHook

	public bool           // no output may be secret
	logged map[string]any // the outputs in a log
}

// PublicOutputs returns Outputs by their names in expressions, without those that may be secret.
func (s *StepReport) PublicOutputs() map[string]any {
	if s.logged != nil {
		return s.logged
	}
	return publicOutputs(Result{Outputs: s.Outputs, Public: s.public})
}

// OpenRun is a run that has left its hosts, and whose log still lacks the last event. So the caller can send messages
// about the report, and the log can say which of them have arrived.
type OpenRun struct {
	Report *Report // It has no secrets.

	x    *execution // It is nil once the log is finished.
	errs *multierror.Error
}

// report builds the report of the run. Nothing is sent about a dry run, so its log is finished at once.
func (x *execution) report(ctx context.Context) *OpenRun {
	rep := &Report{
		Run:   x.plan.Run,
		Order: x.plan.HostNames(),
		Left:  x.remaining(),
		Hosts: map[string]*HostReport{},
		Steps: map[string][]*StepReport{},
	}
	for _, p := range x.plan.Plays {
		rep.Plays = append(rep.Plays, PlayReport{Name: p.Name, Group: p.Group, Batches: p.Batches})
	}
	stoppedEarly := len(rep.Left) > 0 && x.halted(ctx)
	interrupted := stoppedEarly && x.logErr == nil && x.runLockErr == nil
	x.addHosts(rep)
	failures := x.errorsOf(rep)
	rep.Outcome = x.outcome(rep, len(failures) > 0, interrupted)
	rep.AttentionOnly = onlyNeedAttention(failures)
	rep.stop = x.stopAtGate(failures)

	errs := &multierror.Error{ErrorFormat: display.Errors}
	errs = multierror.Append(errs, failures...)
	if len(rep.Left) > 0 {
		errs = multierror.Append(errs, x.tooManyFailures)
	}
	if x.replay != nil {
		x.replay.complete(rep)
	}
	rep.addLeftOut(x.leftOut, x.readLeftOut)
	x.actions.conclude(rep)

	rep.Err = errs.ErrorOrNil()
	run := &OpenRun{Report: rep, x: x, errs: errs}
	if x.plan.Run.Plan {
		run.Finish(nil)
		return run
	}
	rep.remove(x.secrets)
	return run
}

// Finish logs the events about the messages that were sent, and then the last event. If the log has no room for them,
// the report becomes that of a failure. It does nothing if the log is finished already.
func (run *OpenRun) Finish(sent []Event) {
	x, rep, errs := run.x, run.Report, run.errs
	if x == nil {
		return
	}
	run.x = nil
	for _, e := range sent {
		x.emit(e)
	}
	x.emit(Event{
		Kind: RunFinished, Outcome: rep.Outcome, Left: rep.Left,
		Waits: rep.AttentionOnly, Stopped: string(rep.stop), Locked: IsLocked(errs.ErrorOrNil()),
	})

	if x.logErr != nil { // The last event may have caused this, so the outcome is decided again.
		rep.Err = multierror.Append(errs, x.logErr)
		rep.Outcome, rep.stop = OutcomeUnchanged, ""
		if x.anyChanged() {
			rep.Outcome = OutcomePartial
		}
	}
	rep.Ended = x.Now().UTC()
	rep.remove(x.secrets) // The caller may have added hosts and findings.
}

// addHosts adds the hosts and their steps to a report.
func (x *execution) addHosts(rep *Report) {
	hasStepsLeft := hostsOf(rep.Left)
	for _, name := range rep.Order {
		h := x.hosts[name]
		if h.err == nil && hasStepsLeft[name] && !x.plan.Run.Plan {
			h.outcome = unfinishedOutcome(x.ownWork(h), x.interrupted())
		}
		unreportedDialErr := h.err == nil && h.dialErr != nil // The run has ended before the plays of this host.
		if unreportedDialErr && x.anyFailed {
			h.err = h.dialErr
			h.outcome = OutcomeUnchanged
		}
		rep.Hosts[name] = &HostReport{Outcome: h.outcome, Err: h.err, Findings: h.openFindings(), Unreachable: h.dialErr != nil, Due: h.due}
		rep.Hosts[name].WithoutUndo, rep.Hosts[name].FailedUndo = h.withoutUndo, h.failedUndo
		rep.Steps[name] = h.reports
	}
}

// errorsOf returns the errors for which a run has failed.
func (x *execution) errorsOf(rep *Report) []error {
	var errs []error
	if x.undecided != nil {
		errs = append(errs, x.undecided)
	}
	var hosts []*hostState
	for _, name := range rep.Order {
		hosts = append(hosts, x.hosts[name])
	}
	for _, h := range slices.Concat(hosts, x.finished, x.others) {
		if h.err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", h.name, h.err))
		}
	}
	if x.runLockErr != nil && len(rep.Left) > 0 {
		errs = append(errs, x.runLockErr)
	}
	return errs
}

// onlyNeedAttention reports whether there are errors, and each is an AttentionError.
func onlyNeedAttention(errs []error) bool {
	isRealFailure := func(err error) bool { return !errors.As(err, new(*AttentionError)) }
	return len(errs) > 0 && !slices.ContainsFunc(errs, isRealFailure)
}

// outcome returns how the run has ended.
func (x *execution) outcome(rep *Report, failed, interrupted bool) Outcome {
	changesRemain := x.changedElsewhere
	hostIsBroken := false
	for _, name := range rep.Order {
		h := x.hosts[name]
		changesRemain = changesRemain || h.dirty
		if failedByItself := h.err != nil && !h.aborted; failedByItself && h.dirty {
			hostIsBroken = true
		}
	}
	changedWithoutLog := x.logErr != nil && x.anyChanged()
	switch {
	case hostIsBroken, changedWithoutLog: // Somebody has to look at that, even if the run was also interrupted.
		return OutcomePartial
	case interrupted:
		return OutcomeInterrupted
	case failed && changesRemain:
		return OutcomePartial
	case failed && x.anyReverted():
		return OutcomeReverted
	case failed, x.logErr != nil:
		return OutcomeUnchanged
	}
	return OutcomeOK
}

// conclude calls [Spec.Conclude] once for each action that has a step in a report.
func (r Registry) conclude(rep *Report) {
	called := map[string]bool{}
	for _, name := range rep.Order {
		for _, s := range rep.Steps[name] {
			if conclude := r[s.Action].Conclude; conclude != nil && !called[s.Action] {
				called[s.Action] = true
				conclude(rep)
			}
		}
	}
}

// anyChanged reports whether the run has started to change a host.
func (x *execution) anyChanged() bool {
	for _, h := range x.hosts {
		if slices.ContainsFunc(h.applied, (*appliedStep).changes) {
			return true
		}
	}
	return false
}

func (x *execution) anyReverted() bool {
	for _, h := range x.hosts {
		if h.outcome == OutcomeReverted {
			return true
		}
	}
	return false
}

// remaining returns the steps of the plan that have not finished, as host/step. Those in finally
// are only listed for a host where nothing else is left, since they always come last.
func (x *execution) remaining() []string {
	var list []string
	for i := range x.plan.Plays {
		p := &x.plan.Plays[i]
		for _, host := range p.Hosts() {
			left := x.remainingOn(p, host)
			if len(left) == 0 {
				left = x.unfinishedSteps(p.Finally, host)
			}
			list = append(list, left...)
		}
	}
	return list
}

// remainingOn returns the steps of a play that have not finished on a host, without those in
// finally.
func (x *execution) remainingOn(p *PlannedPlay, host string) []string {
	if slices.Contains(p.ended, host) {
		return nil
	}
	return x.unfinishedSteps(p.Steps, host)
}

// onlyFinallyLeft reports whether all steps of a play have finished on a host, but not those in
// finally.
func (x *execution) onlyFinallyLeft(p *PlannedPlay, h *hostState) bool {
	return len(x.remainingOn(p, h.name)) == 0 && len(x.unfinishedSteps(p.Finally, h.name)) > 0
}

func (x *execution) unfinishedSteps(steps []PlannedStep, host string) []string {
	var list []string
	for _, s := range stepsOn(host, steps) {
		if !x.hosts[host].results[s.ID].ended() {
			list = append(list, host+"/"+s.ID)
		}
	}
	return list
}
