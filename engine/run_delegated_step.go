package engine

import (
	"fmt"
	"slices"
)

// A step with on runs on another machine than its host: on the controller, or on a host of the
// inventory. Everything else about it belongs to its host: condition, arguments, results, events,
// and what is left to do after a failure.

// Controller is the name of the machine that runs Certbook, in on and for [Runner].Dial. It is not
// locked, because runs on different clusters may use it at the same time.
const Controller = "controller"

// machines returns the hosts that any play works on, and the machines on which only steps of
// others run, sorted.
func (p *Plan) machines() []string {
	names := p.HostNames()
	for step := range p.allSteps {
		if step.On != "" && step.Off == "" {
			names = append(names, step.On)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// isController reports whether a name of machines is the controller, not a host.
func (p *Plan) isController(name string) bool {
	_, host := p.Hosts[name]
	return name == Controller && !host
}

// usesController reports whether a step runs on the controller, as a plugin does too, or takes a file from there.
func (p *Plan) usesController(step *PlannedStep) bool {
	runsThere := p.isController(step.On) || p.Hosts[step.On].isLocal || step.spec.Program != ""
	takesFile := slices.ContainsFunc(step.bounds(), func(bound *boundStep) bool { return bound.readsController })
	return step.Off == "" && (runsThere || takesFile)
}

// mayUseController reports whether a step uses the controller, and may run for one of some hosts.
func (x *execution) mayUseController(play *PlannedPlay, step *PlannedStep, hosts ...string) bool {
	if !x.plan.usesController(step) {
		return false
	}
	for _, host := range hosts {
		for _, item := range step.itemsFor(host) {
			if x.newStepRun(play, item, x.hosts[host]).conditionMayHold() {
				return true
			}
		}
	}
	return false
}

// onMachine returns the words that follow a step's name in messages, as in " on controller". They are empty
// for a step that runs on its own host.
func onMachine(on string) string {
	if on == "" {
		return ""
	}
	return " on " + on
}

// machine returns the machine on which the step runs.
func (s *stepRun) machine() *hostState {
	if s.step.On == "" {
		return s.h
	}
	return s.hosts[s.step.On]
}

// reachedOtherMachines reports whether all machines on which steps of other hosts run could be reached.
// Otherwise the run ends before it changes anything, unless the failure of these steps is tolerated.
func (x *execution) reachedOtherMachines() bool {
	reached := true
	for step := range x.plan.allSteps {
		h := x.hosts[step.On]
		if h == nil || step.Off != "" || step.Warns {
			continue
		}
		if h.dialErr == nil || h.err != nil { // The machine was reached, or an earlier step has reported it.
			continue
		}
		h.err = hostError{fmt.Errorf("step %s runs there, but it cannot be reached: %w", step.ID, h.dialErr)}
		h.outcome = OutcomeUnchanged
		x.emit(Event{Kind: HostUnreachable, Host: h.name, Error: h.err.Error()})
		x.noteFailure()
		reached = false
	}
	return reached
}
