package engine

import (
	"errors"
	"slices"
	"time"
)

// Hold says that work on a host is held back: by a gate, or by the wait for an external CA. Whatever reports on a
// run takes that from [Report.Holds].
type Hold struct {
	Host   string
	Reason string
	Until  time.Time // when the gate opens; zero if that is unknown
	Waits  bool      // The run has ended with the reason as its error, because a person has to act.
}

// Holds returns what holds work back, by host and in the order of the steps.
//
// A gate that stands among the steps of its play is asked even if nothing is to be done. It does not count on a host where nothing
// is due yet.
func (rep *Report) Holds() (holds []Hold) {
	for _, host := range rep.Order {
		isDue := !rep.Hosts[host].Due.After(rep.Run.Started)
		for _, step := range rep.Steps[host] {
			switch {
			case step.Postponed != "" && (isDue || step.guards == restOfRun):
				holds = append(holds, Hold{Host: host, Reason: step.Postponed, Until: step.until})
			case step.Status == StatusFailed && !step.Tolerated && rep.IsWaiting():
				holds = append(holds, Hold{Host: host, Reason: step.Reason, Waits: true})
			}
		}
	}
	return holds
}

// IsWaiting reports whether the run has ended early only because a person has to act first, or has answered no.
// Nothing has failed, although the run has an error.
func (rep *Report) IsWaiting() bool {
	hasEndedAtGate := rep.stop != "" && rep.Outcome != OutcomeInterrupted
	return rep.AttentionOnly && (rep.Outcome == OutcomeUnchanged || hasEndedAtGate)
}

// IsDeclined reports whether the run has ended because the user has answered a question with no.
func (rep *Report) IsDeclined() bool { return rep.IsWaiting() && rep.stop == answeredNo }

// Postponed returns the hosts on which work was left to a later run, without an error. A host is not among them if a
// later play has changed it all the same.
func (rep *Report) Postponed() (hosts []string) {
	for _, hold := range rep.Holds() {
		steps := rep.Steps[hold.Host]
		gate := slices.IndexFunc(steps, func(step *StepReport) bool { return step.Postponed != "" })
		if gate >= 0 && !slices.ContainsFunc(steps[gate:], (*StepReport).hasChangedHost) {
			hosts = append(hosts, hold.Host)
		}
	}
	return slices.Compact(hosts)
}

// hasChangedHost reports whether the step has changed its host, and not only cleaned up.
func (s *StepReport) hasChangedHost() bool {
	return s.Status == StatusChanged && s.Effect == Changes && !s.Finally
}

// gateStop says how gates have ended a run early. Its values are part of the format of the log.
type gateStop string

const (
	gateIsClosed gateStop = "closed"
	answeredNo   gateStop = "declined"
)

// stopAtGate returns how gates have ended the run, given all of its errors. It returns "" if something has failed.
func (x *execution) stopAtGate(failures []error) gateStop {
	stop, stopped := gateIsClosed, 0
	for _, h := range x.hosts {
		if !h.isAtGate() {
			continue
		}
		stopped++
		if attention, _ := errors.AsType[*AttentionError](h.err); attention.Declined {
			stop = answeredNo
		}
	}
	if stopped == 0 || stopped < len(failures) {
		return ""
	}
	return stop
}
