package engine

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"certbook/schema"
)

// A step with on runs on another machine than its host: on the controller, or on a host of the
// inventory. Everything else about it belongs to its host: condition, arguments, results, events,
// and what is left to do after a failure.

// Controller is the name of the machine that runs Certbook, in on and for [Runner].Dial. It is not
// locked, because runs on different clusters may use it at the same time.
const Controller = "controller"

// machineOf returns the machine on which a step runs if that is not its host, otherwise "".
func (b *builder) machineOf(s schema.Step, spec Spec) string {
	if s.On == nil {
		return ""
	}
	name := s.On.Value
	host, listed := b.Inventory.Hosts[name]
	_, group := b.Inventory.Members(name)
	switch {
	case !spec.Anywhere:
		able := slices.DeleteFunc(slices.Sorted(maps.Keys(b.Registry)), func(action string) bool { return !b.Registry[action].Anywhere })
		b.d.Add(s.On.Pos, "on: only %s can run on another machine, not %s", strings.Join(able, ", "), s.Action.Value)
	case name == Controller && !listed: // even if there is a group of that name
	case name == Controller:
		b.d.Add(s.On.Pos, "on: %q is this machine, but the inventory has a host of that name, too; rename the host", name)
	case listed:
		b.d.Append(&host.Refused)
	case group:
		b.d.Add(s.On.Pos, "on: %q is a group; name one host", name)
	default:
		names := append(slices.Sorted(maps.Keys(b.Inventory.Hosts)), Controller)
		b.d.Add(s.On.Pos, "on: no host %q in inventory %s%s", name, b.Inventory.Source.Name, schema.Suggest(name, names))
	}
	return name
}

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

// place says where a step runs if that is not its host, as in " on controller".
func (s *PlannedStep) place() string {
	if s.On == "" {
		return ""
	}
	return " on " + s.On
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
