package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-multierror"

	"certbook/schema/display"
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

	// Deprecated: use AttentionOnly.
	Waits bool
}

// PlayReport is a play with the hosts that it works on.
type PlayReport struct {
	Name    string
	Group   string     // what the playbook selects: a group, a host, or a list of these
	Batches [][]string // host names; one batch after the other
}

// AttentionError fails a step because somebody has to do something elsewhere first.
// Nothing is broken, and the same run can continue later.
type AttentionError struct{ What string }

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
}

// StepReport is how one step ended on one host.
type StepReport struct {
	ID, Action   string
	Name         string // a title, or ""
	On           string // the machine on which it runs if that is not the host, see PlannedStep.On
	Play         string
	Effect       Effect // of the action with these arguments
	Verb, Object string // of the action's Spec
	Status       Status
	Reason       string // why it was skipped, failed or is pending
	Disabled     bool   // it was skipped because an overlay disables it
	Finally      bool   // it is in finally of its play
	Tolerated    bool   // it failed with on_error: warn, and the run continued
	Postponed    string // why this step has ended the play on the host, to be done by a later run
	Withheld     string // the program that the plan did not run, because a document names it
	Changes      []Change
	Done         []Change
	Warnings     []string
	Outputs      any
	Outdated     bool // its outputs are evidence, and the host has changed since
	Discarded    bool // they even describe a state that was rolled back
	Started      time.Time
	Duration     time.Duration // of all attempts, with the pauses between them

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

// report builds the report and emits the last event.
func (x *execution) report(ctx context.Context, names []string) *Report {
	rep := &Report{Run: x.plan.Run, Outcome: OutcomeOK, Hosts: map[string]*HostReport{}, Order: names, Steps: map[string][]*StepReport{}}
	errs := &multierror.Error{ErrorFormat: display.Errors}
	waits := func(err error) bool { var a *AttentionError; return errors.As(err, &a) }
	for _, p := range x.plan.Plays {
		rep.Plays = append(rep.Plays, PlayReport{p.Name, p.Group, p.Batches})
	}
	broken, changed, failed := false, x.changedElsewhere, x.undecided != nil // any host
	errs = multierror.Append(errs, x.undecided)
	left := map[string]bool{}
	rep.Left = x.remaining()
	interrupted := len(rep.Left) > 0 && x.halted(ctx) && x.logErr == nil && x.runLockErr == nil
	for _, step := range rep.Left {
		host, _, _ := strings.Cut(step, "/")
		left[host] = true
	}
	for _, name := range names {
		h := x.hosts[name]
		if h.err == nil && left[name] && !x.plan.Run.Plan {
			h.outcome = h.unfinished(x.interrupted())
		}
		if h.err == nil && h.dialErr != nil && x.anyFailed { // the run failed before the plays of this host
			h.err, h.outcome = h.dialErr, OutcomeUnchanged
		}
		rep.Hosts[name] = &HostReport{Outcome: h.outcome, Err: h.err, Findings: h.openFindings(), Unreachable: h.dialErr != nil, Due: h.due}
		rep.Steps[name] = h.reports
		changed = changed || h.dirty
		if h.err != nil {
			failed, broken = true, broken || h.dirty && !h.aborted
			errs = multierror.Append(errs, fmt.Errorf("%s: %w", name, h.err))
		}
	}
	for _, h := range slices.Concat(x.finished, x.others) {
		if h.err != nil {
			failed = true
			errs = multierror.Append(errs, fmt.Errorf("%s: %w", h.name, h.err))
		}
	}
	if x.runLockErr != nil && len(rep.Left) > 0 {
		failed = true
		errs = multierror.Append(errs, x.runLockErr)
	}
	switch {
	case x.logErr != nil && x.anyChanged(), broken: // even after an interrupt: it needs manual attention
		rep.Outcome = OutcomePartial
	case interrupted: // Left says where to look
		rep.Outcome = OutcomeInterrupted
	case failed && changed:
		rep.Outcome = OutcomePartial
	case failed && x.anyReverted():
		rep.Outcome = OutcomeReverted
	case failed || x.logErr != nil:
		rep.Outcome = OutcomeUnchanged
	}
	rep.AttentionOnly = failed && !slices.ContainsFunc(errs.Errors, func(err error) bool { return !waits(err) })
	rep.Waits = rep.AttentionOnly
	if x.tooMany != nil && len(rep.Left) > 0 {
		errs = multierror.Append(errs, x.tooMany)
	}
	if x.fold != nil {
		x.fold.complete(rep)
	}
	x.actions.conclude(rep)
	if x.Notify != nil && !x.plan.Run.Plan {
		rep.Err = errs.ErrorOrNil()
		x.secrets.report(rep)
		for _, e := range x.Notify(ctx, rep) {
			x.emit(e)
		}
	}
	x.emit(Event{Kind: RunFinished, Outcome: rep.Outcome, Left: rep.Left, Waits: rep.AttentionOnly, Locked: IsLocked(errs.ErrorOrNil())})
	if x.logErr != nil { // possibly caused by the last event
		errs = multierror.Append(errs, x.logErr)
		rep.Outcome = OutcomeUnchanged
		if x.anyChanged() {
			rep.Outcome = OutcomePartial
		}
	}
	rep.Err, rep.Ended = errs.ErrorOrNil(), x.Now().UTC()
	x.secrets.report(rep)
	return rep
}

// anyChanged reports whether the run has started to change a host.
func (x *execution) anyChanged() bool {
	for _, h := range x.hosts {
		if slices.ContainsFunc(h.applied, func(a *appliedStep) bool { return a.changes() }) {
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
