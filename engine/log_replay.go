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

// Replay folds the events of an operation, a run and those that resumed it, into its report. All
// that is shown about an operation comes from here, during a run and from its logs. These do not
// have the titles of steps, what changes cost, or all outputs.
type Replay struct {
	Registry Registry // describes the actions

	report      Report
	hosts       map[string]*replayedHost
	clock       int // counts the events
	interrupted bool
	locked      bool // the run has failed because another one was working
}

// Add processes the next event. The logs of an operation come one after the other, oldest first.
func (r *Replay) Add(e Event) { r.add(e, r.Registry[e.Action]) }

func (r *Replay) add(e Event, spec Spec) {
	r.clock++
	switch e.Kind {
	case RunStarted:
		r.begin(e)
	case PlayStarted:
		r.report.Plays = append(r.report.Plays, PlayReport{Name: e.Play, Batches: [][]string{e.Hosts}})
	case Interrupted:
		r.interrupted = true
	case RunFinished:
		r.report.Ended, r.report.Outcome, r.report.Left = e.Time, e.Outcome, e.Left
		r.report.AttentionOnly, r.locked = e.Waits, e.Locked
	}
	if h := r.hosts[e.Host]; h != nil { // otherwise only read, or not about a host
		h.add(e, spec, r.clock)
	}
}

// begin starts an attempt. Hosts that it does not work on stay as earlier ones have left them.
func (r *Replay) begin(e Event) {
	origin := cmp.Or(e.Origin, &Origin{})
	if origin.Resumes == "" || r.hosts == nil {
		r.hosts, r.report.Order = map[string]*replayedHost{}, nil
	}
	r.report = Report{Run: RunInfo{ID: e.Run, Started: e.Time, Plan: origin.Plan}, Order: r.report.Order}
	r.interrupted, r.locked = false, false
	for _, h := range r.hosts {
		h.err, h.dialErr = nil, nil
	}
	for _, name := range e.Hosts {
		if r.hosts[name] == nil {
			r.hosts[name], r.report.Order = &replayedHost{latest: map[[2]string]*replayedStep{}}, append(r.report.Order, name)
		}
		r.hosts[name].outcome = OutcomeNotReached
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

// Report returns the report so far. Without its last event, a run has no outcome.
func (r *Replay) Report() *Report {
	rep := r.report
	rep.Hosts, rep.Steps = map[string]*HostReport{}, map[string][]*StepReport{}
	errs := &multierror.Error{ErrorFormat: display.Errors}
	left := map[string]bool{}
	for _, step := range rep.Left {
		host, _, _ := strings.Cut(step, "/")
		left[host] = true
	}
	for _, name := range rep.Order {
		h := r.hosts[name]
		rep.Hosts[name], rep.Steps[name] = h.report()
		if h.err == nil && left[name] && !rep.Run.Plan {
			rep.Hosts[name].Outcome = (&hostState{reports: rep.Steps[name]}).unfinished(r.interrupted)
		}
		if h.err != nil {
			errs = multierror.Append(errs, fmt.Errorf("%s: %w", name, h.err))
		}
	}
	if rep.Err = errs.ErrorOrNil(); r.locked {
		rep.Err = loggedLockError{cmp.Or(rep.Err, errors.New("locked by another run"))}
	}
	r.Registry.conclude(&rep)
	return &rep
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

// loggedLockError is an error of a log for which [IsLocked] was true.
type loggedLockError struct{ error }

// complete turns the report of a run, whose events were added, into that of its operation. It keeps
// what events do not have: the types of errors, and details of the run's own steps.
func (r *Replay) complete(rep *Report) {
	rep.Order = r.report.Order
	for name, h := range r.hosts {
		for _, own := range rep.Steps[name] {
			if s := h.latest[[2]string{own.Play, own.ID}]; s != nil && s.run == rep.Run.ID {
				status, changes, done := s.Status, s.Changes, s.Done
				s.StepReport = *own
				if s.Status, s.Done = status, done; len(own.Changes) == 0 {
					s.Changes = changes
				}
			}
		}
		own := rep.Hosts[name]
		if rep.Hosts[name], rep.Steps[name] = h.report(); own != nil {
			all := rep.Hosts[name]
			all.Outcome, all.Err, all.Unreachable = own.Outcome, own.Err, own.Unreachable
		}
	}
}

// inherit adds what earlier attempts have found, if their events are not at hand.
func (r *Replay) inherit(past past) {
	for name, h := range r.hosts {
		h.findings, h.due = past.findings[name], past.due[name]
	}
}

// Postponed returns the hosts on which work was left to a later run: not those where nothing is
// due yet.
func (rep *Report) Postponed() []string {
	return slices.DeleteFunc(slices.Clone(rep.Order), func(name string) bool {
		return rep.Hosts[name].Due.After(rep.Run.Started) || !slices.ContainsFunc(rep.Steps[name], func(s *StepReport) bool { return s.Postponed != "" })
	})
}

// actions returns the actions that the plan uses.
func (p *Plan) actions() Registry {
	used := Registry{}
	for _, play := range p.Plays {
		for _, s := range slices.Concat(play.Steps, play.Finally) {
			used[s.Action] = s.spec
		}
	}
	return used
}
