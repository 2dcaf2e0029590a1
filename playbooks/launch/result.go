package launch

import (
	"slices"

	"certbook/engine"
	"certbook/engine/report"
)

// Outcome is how a run or a plan has ended, by what its caller has to do next.
type Outcome string

// The outcomes.
const (
	NotDue      Outcome = "not-due"     // there was nothing to change
	Due         Outcome = "due"         // of a plan: a run would, or might, change something
	Changed     Outcome = "changed"     // the changes were made and verified
	Postponed   Outcome = "postponed"   // a step has left work to a later run
	Waiting     Outcome = "waiting"     // somebody has to act first, such as the owner of an external CA
	Busy        Outcome = "busy"        // another run is working on the hosts; nothing was changed
	Offline     Outcome = "offline"     // hosts could not be reached; nothing was changed
	Failed      Outcome = "failed"      // the hosts are unchanged, or were restored
	Manual      Outcome = "manual"      // it has failed and left changes, which need attention
	Interrupted Outcome = "interrupted" // it was stopped before its end
)

// OK reports whether nothing has failed or was stopped.
func (o Outcome) OK() bool { return o == NotDue || o == Due || o == Changed || o == Postponed }

// Result is how a run or a plan has ended.
type Result struct {
	Outcome   Outcome
	Err       error // why it has failed
	Attention bool  // there is a problem that the run does not fix, whatever the outcome
	Urgent    bool  // of an unattended run: a certificate will expire unless a person acts, or a message has not arrived

	Next []string // what to do about Err: whole commands, each in a sentence

	Report *engine.Report // by host and step
	Origin engine.Origin
	Log    string // path of the log of a run
	LogErr error  // why the log is incomplete

	News string // of an unattended check: its message, unless that was sent recently

	Unfinished []string // lines about other runs that have left changes halfway, and what to do

	aftermath aftermath

	checkpoint, signature []byte // the last ones of a signed log
}

func newResult(rep *engine.Report, origin engine.Origin) *Result {
	r := &Result{Report: rep, Origin: origin, Err: rep.Err}
	if rep.Run.Plan && rep.Err != nil {
		r.Err = planError{rep}
	}
	unreachable, other := false, false
	for _, h := range rep.Hosts {
		r.Attention = r.Attention || len(h.Findings) > 0
		unreachable, other = unreachable || h.Unreachable, other || h.Err != nil && !h.Unreachable
	}
	switch unchanged := rep.Outcome == engine.OutcomeUnchanged; {
	case rep.Outcome == engine.OutcomeInterrupted, rep.Outcome == "":
		r.Outcome = Interrupted
	case rep.Outcome == engine.OutcomePartial:
		r.Outcome = Manual
	case unchanged && rep.AttentionOnly:
		r.Outcome = Waiting
	case unchanged && engine.IsLocked(rep.Err):
		r.Outcome = Busy
	case unchanged && unreachable && !other:
		r.Outcome = Offline
	case rep.Outcome != engine.OutcomeOK:
		r.Outcome = Failed
	case rep.Run.Plan && r.HasStep(engine.StatusPlanned, engine.StatusPending):
		r.Outcome = Due
	case len(rep.Postponed()) > 0:
		r.Outcome = Postponed
	case r.HasStep(engine.StatusChanged):
		r.Outcome = Changed
	default:
		r.Outcome = NotDue
	}
	return r
}

// planError is the failures of a plan, each named once with its hosts.
type planError struct{ rep *engine.Report }

func (e planError) Error() string { return report.Failures(e.rep) }

func (e planError) Unwrap() error { return e.rep.Err }

// HasStep reports whether a step ended with one of these statuses.
func (r *Result) HasStep(statuses ...engine.Status) bool {
	for _, steps := range r.Report.Steps {
		for _, s := range steps {
			if slices.Contains(statuses, s.Status) {
				return true
			}
		}
	}
	return false
}
