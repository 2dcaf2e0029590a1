package engine

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"certbook/schema/display"

	"github.com/hashicorp/go-multierror"
)

// Replay turns the events of an operation, a run and those that resumed it, into its report. All
// that is shown about an operation comes from here, during a run and from its logs. The logs do not
// have the titles of steps, what changes cost, or all outputs.
type Replay struct {
	Registry Registry // describes the actions

	log *loggedOperation // nil before the first event

	// inherited has what earlier attempts have found, if a run resumes them without having their events.
	inherited earlierAttempts
}

// Add processes the next event. The logs of an operation come one after the other, oldest first.
func (r *Replay) Add(e Event) { r.add(e, r.Registry[e.Action]) }

func (r *Replay) add(e Event, spec Spec) {
	resumes := e.Origin != nil && e.Origin.Resumes != ""
	if e.Kind == RunStarted && !resumes { // A new operation begins.
		*r = Replay{Registry: r.Registry}
	}
	if r.log == nil {
		r.log = newLoggedOperation()
	}
	r.log.add(e, spec)
}

// state returns what the events add up to. Before the first one, that is an empty state.
func (r *Replay) state() *loggedOperation {
	if r.log == nil {
		return newLoggedOperation()
	}
	return r.log
}

// Report returns the report so far. Without its last event, a run has no outcome.
func (r *Replay) Report() *Report {
	op := r.state()
	attempt := op.attempt
	rep := &Report{
		Run:           RunInfo{ID: attempt.id, Started: attempt.started, Plan: attempt.origin.Plan},
		Ended:         attempt.finished,
		Outcome:       attempt.outcome,
		AttentionOnly: attempt.attentionOnly,
		stop:          attempt.stop,
		Left:          attempt.left,
		Plays:         attempt.plays,
		Warnings:      attempt.warnings,
		Order:         op.order,
		Hosts:         map[string]*HostReport{},
		Steps:         map[string][]*StepReport{},
	}
	hasStepsLeft := hostsOf(rep.Left)
	errs := &multierror.Error{ErrorFormat: display.Errors}
	for _, name := range rep.Order {
		host := r.hostReport(name)
		rep.Hosts[name] = host
		rep.Steps[name] = op.hosts[name].stepReports()
		switch {
		case host.Err != nil:
			errs = multierror.Append(errs, fmt.Errorf("%s: %w", name, host.Err))
		case hasStepsLeft[name] && !rep.Run.Plan:
			host.Outcome = unfinishedOutcome(rep.Steps[name], attempt.interrupted)
		}
	}
	rep.Err = errs.ErrorOrNil()
	if attempt.locked {
		rep.Err = loggedLockError{cmp.Or(rep.Err, errors.New("locked by another run"))}
	}
	rep.addLeftOut(attempt.origin.LeftOut, r.readLeftOut)
	r.Registry.conclude(rep)
	return rep
}

// hostsOf returns the hosts in a list of steps, which are named HOST/STEP.
func hostsOf(steps []string) map[string]bool {
	hosts := map[string]bool{}
	for _, step := range steps {
		host, _, _ := strings.Cut(step, "/")
		hosts[host] = true
	}
	return hosts
}

// hostReport returns how the operation has left a host. It ignores what steps have seen in a state that was
// rolled back afterwards.
func (r *Replay) hostReport(name string) *HostReport {
	h := r.log.hosts[name]
	found := hostState{findings: slices.Clone(r.inherited.findings[name])}
	due := r.inherited.due[name]
	for _, o := range h.observations {
		isEvidence := o.spec.Logged && !o.tolerated
		if isEvidence && h.rolledBack(o.at) {
			continue
		}
		found.addFindings(&PlannedStep{Action: o.action, spec: o.spec}, o.status, o.tolerated, o.findings)
		if !o.due.IsZero() && !h.rolledBack(o.at) {
			due = o.due
		}
	}
	return &HostReport{
		Outcome:     h.outcome,
		Err:         h.err,
		Findings:    found.openFindings(),
		Unreachable: h.dialErr != nil,
		Due:         due,
		Outdated:    h.outdatedAt() > 0,
		FailedUndo:  slices.Clone(h.failedUndo),
	}
}

// stepReports returns the results of a host's steps, and marks the evidence that is no longer true.
func (t *timeline) stepReports() []*StepReport {
	var steps []*StepReport
	outdatedAt := t.outdatedAt()
	for _, result := range t.results {
		if result.replaced {
			continue
		}
		step := result.StepReport
		if result.evidence {
			step.Discarded = t.rolledBack(result.at)
			step.Outdated = step.Discarded || result.at < outdatedAt
		}
		steps = append(steps, &step)
	}
	return steps
}

// complete turns the report of a run, whose events were added, into that of its operation. It keeps
// what events do not have: the types of errors, and details of the run's own steps.
func (r *Replay) complete(rep *Report) {
	rep.Order = r.log.order
	rep.Warnings = r.log.attempt.warnings
	for _, name := range rep.Order {
		h := r.log.hosts[name]
		for _, own := range rep.Steps[name] {
			if result := h.latest[playStep{own.Play, own.ID}]; result != nil && result.run == rep.Run.ID {
				result.addDetails(own)
			}
		}
		host := r.hostReport(name)
		if own := rep.Hosts[name]; own != nil {
			host.Outcome = own.Outcome
			host.Err = own.Err
			host.Unreachable = own.Unreachable
			host.WithoutUndo, host.FailedUndo = own.WithoutUndo, own.FailedUndo
		}
		rep.Hosts[name] = host
		rep.Steps[name] = h.stepReports()
	}
}

// addDetails replaces a result with the fuller report that the run has made of the same step. The status, the
// changes and the warnings remain, because they include the work of earlier attempts.
func (r *loggedResult) addDetails(own *StepReport) {
	logged := r.StepReport
	r.StepReport = *own
	r.Status = logged.Status
	r.Done = logged.Done
	r.Removed = logged.Removed
	r.Warnings = logged.Warnings
	if len(own.Changes) == 0 {
		r.Changes = logged.Changes
	}
}

// loggedOutputs converts outputs to the type that the action gives them, or returns nil if
// another version has written them.
func loggedOutputs(logged map[string]any, outputs any) any {
	if len(logged) == 0 || outputs == nil {
		return nil
	}
	out := reflect.New(reflect.TypeOf(outputs))
	if text, err := json.Marshal(logged); err != nil || json.Unmarshal(text, out.Interface()) != nil {
		return nil
	}
	return out.Elem().Interface()
}

// loggedLockError is an error of a log for which [IsLocked] was true.
type loggedLockError struct{ error }
