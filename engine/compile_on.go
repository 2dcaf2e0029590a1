package engine

import (
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"certbook/engine/language"
	"certbook/schema"
)

// chooseMachine sets the machine that the key "on" of a step names. An expression there must give the same name on
// all hosts of the play, including those that --limit excludes, or else the name of each host itself.
func (b *builder) chooseMachine(step *PlannedStep, written schema.Step, play PlannedPlay) {
	on := *written.On
	if !strings.Contains(on.Value, "${") {
		step.On = on.Value
		b.checkOtherMachine(step, on.Pos)
		return
	}
	for _, use := range variableUse.FindAllStringSubmatch(on.Value, -1) { // They count as read even in a play without hosts.
		b.readVars[use[1]] = true
	}
	b.stepID = step.ID
	hosts := slices.Concat(play.Hosts(), play.excluded)
	var names []string
	for _, host := range hosts {
		name, ok := b.evaluateMachine(on, play.vars[host])
		if !ok {
			return
		}
		names = append(names, name)
	}
	if len(hosts) == 0 {
		return
	}
	step.On = names[0]
	b.checkOtherMachine(step, on.Pos)
	if len(hosts) > 1 && slices.Equal(names, hosts) {
		step.On, step.isOnOwnHost = "", true
		return
	}
	for i, name := range names {
		if name != step.On {
			b.errs.Add(on.Pos, "on: this is %q for %s, but %q for another host of the play; %s", name, hosts[i], step.On, oneMachine)
			return
		}
	}
}

// namedMachine returns the machine that the key "on" of the step names for a host, or "".
func (s *PlannedStep) namedMachine(host string) string {
	if s.isOnOwnHost {
		return host
	}
	return s.On
}

// oneMachine is the advice for a step whose machine would vary.
const oneMachine = "a step has one machine, so write a step for each, and choose with when"

// evaluateMachine returns the value of "on" for a host. ok is false after an error.
func (b *builder) evaluateMachine(on schema.Text, host PlannedHost) (name string, ok bool) {
	host.item = noItem{} // With this, an expression that reads item gets the advice below.
	host.signature += " and " + language.Signature(host.item)
	evaluate := func(code string, _ language.Places) (any, bool) {
		start := strings.Index(on.Value, code)
		at := func(offset int) schema.Pos { return on.At(start + offset) }
		return b.evaluateBeforeRun("on", oneMachine, code, at, host)
	}
	ok = true
	onUnknown := func(part schema.Value) *yaml.Node {
		ok = false
		return part.Node
	}
	node := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: on.Value, Line: on.Pos.Line, Column: on.Pos.Column}
	value := language.Interpolate(schema.Value{Node: node, Source: on.Pos.Source}, evaluate, onUnknown, &b.errs)
	if value.Node.Kind != yaml.ScalarNode {
		b.errs.Add(on.Pos, "on: want the name of one host, as in ${groups.masters[0]}, not %s", value)
		return "", false
	}
	return value.Node.Value, ok
}
