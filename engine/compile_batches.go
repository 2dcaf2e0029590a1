package engine

import (
	"slices"
	"strings"

	"certbook/engine/internal/doubts"
	"certbook/engine/language"
	"certbook/schema"
	"certbook/schema/display"

	"github.com/expr-lang/expr"
)

// This file refuses the plays whose hosts do not take the turns that their author expects. Only the hosts that --limit
// selects count, because a run on one host has no order, and cannot restart several.

// checkHostOrder reports hosts that take turns in another order than that of the play's list. It is a slip if a host
// that is listed by its own name has to wait, because that may be a canary.
func (b *builder) checkHostOrder(play schema.Play, hosts []string) {
	if len(play.Hosts) < 2 || isShipped(play.Hosts[0].Pos) {
		return
	}
	rank := map[string]int{} // by host: the index of the first name in the list that selects it
	for i, name := range slices.Backward(play.Hosts) {
		members, _ := b.Inventory.Members(name.Value)
		for _, host := range members {
			rank[host] = i
		}
	}
	var doubt *schema.Diagnostic
	listedLast := "" // Of the hosts in the earlier batches, this one comes last in the list.
	for _, batch := range play.Serial.Batches(hosts) {
		batch = slices.DeleteFunc(batch, func(host string) bool { return b.selected != nil && !b.selected[host] })
		for _, host := range batch {
			isOvertaken := listedLast != "" && rank[listedLast] > rank[host]
			isSingle := play.Hosts[rank[host]].Value == host
			if isOvertaken && (doubt == nil || isSingle) {
				doubt = &schema.Diagnostic{Pos: play.Hosts[0].Pos, Message: display.Message(
					"%s comes before %s, because hosts run in the order of their names; for another order, write several plays", listedLast, host)}
			}
			if isOvertaken && isSingle {
				doubt.Hint = "if the order does not matter, write hosts: " + b.inOrderOfNames(play.Hosts)
				b.refuseNewRun(doubt)
				return
			}
		}
		for _, host := range batch {
			if listedLast == "" || rank[host] > rank[listedLast] {
				listedLast = host
			}
		}
	}
	if doubt != nil && b.isOwn(doubt.Pos) {
		b.warn(doubt.Line())
	}
}

// inOrderOfNames returns a list with the same hosts, in which the single ones come last and are sorted.
func (b *builder) inOrderOfNames(hosts schema.Hosts) string {
	var groups, singles, exclusions []string
	for _, name := range hosts {
		switch _, isHost := b.Inventory.Hosts[name.Value]; {
		case isHost:
			singles = append(singles, name.Value)
		case strings.HasPrefix(name.Value, "!"):
			exclusions = append(exclusions, `"`+name.Value+`"`)
		default:
			groups = append(groups, name.Value)
		}
	}
	slices.Sort(singles)
	return "[" + strings.Join(slices.Concat(groups, singles, exclusions), ", ") + "]"
}

// checkSerial refuses a play that can restart the control plane on several hosts at once, unless its author has
// chosen that.
func (b *builder) checkSerial() {
	for i, play := range b.playbook.Plays {
		isBuiltIn := isShipped(play.Name.Pos)
		if play.IsSerialFromOverlay || !play.Serial.IsAll() || play.IsSerialWritten && !isBuiltIn {
			continue
		}
		// The serial of a built-in play was chosen for its own steps and for hooks, but not for what an overlay inserts.
		isExpected := func(step PlannedStep) bool { return isBuiltIn && (step.isBuiltIn() || step.placed != nil) }
		planned := b.plan.Plays[i]
		steps := slices.DeleteFunc(slices.Concat(planned.Steps, planned.Finally), isExpected)
		step := b.restartsSeveral(planned, steps)
		if step == nil {
			continue
		}
		slip := schema.Diagnostic{Pos: play.Name.Pos, Message: display.Message(
			"the play %q can restart the control plane on several hosts at once, in step %s; "+
				"give it serial: 1, or serial: all for a recovery", play.Name.Value, step.ID)}
		if isBuiltIn {
			slip.Pos = step.pos
			slip.Hint = "in an overlay, write plays: [{name: " + play.Name.Value + ", serial: 1}]"
		}
		b.refuseNewRun(&slip)
	}
}

// restartsSeveral returns one of some steps if together they can restart the control plane on several hosts, or nil.
func (b *builder) restartsSeveral(play PlannedPlay, steps []PlannedStep) *PlannedStep {
	steps = slices.DeleteFunc(steps, func(step PlannedStep) bool {
		isOnOneMachine := step.Once || step.On != ""
		restarts := func(bound *boundStep) bool { return bound.restartsControlPlane() || bound.restartsDocker() }
		return step.Off != "" || isOnOneMachine || !slices.ContainsFunc(step.bounds(), restarts)
	})
	hasFoundOne := false
	for _, name := range play.Hosts() {
		i := slices.IndexFunc(steps, func(step PlannedStep) bool { return b.restartsControlPlaneOn(&step, play.vars[name]) })
		if i >= 0 && hasFoundOne {
			return &steps[i]
		}
		hasFoundOne = hasFoundOne || i >= 0
	}
	return nil
}

// restartsControlPlaneOn reports whether a step can restart a component on a host.
func (b *builder) restartsControlPlaneOn(step *PlannedStep, host PlannedHost) bool {
	hasControlPlane := slices.Contains(host.Groups, "masters") || slices.Contains(host.Groups, "etcd")
	isOnlyWorker := slices.Contains(host.Groups, "workers") && !hasControlPlane
	reload := step.written.With["reload"].Node // A reload of docker leaves the containers alone.
	dockerCounts := hasControlPlane && (reload == nil || reload.Value == "false")
	return !isOnlyWorker && slices.ContainsFunc(step.itemsFor(host.Name), func(item *PlannedStep) bool {
		bound := item.bound(host.Name)
		if item.Off != "" || bound == nil {
			return false
		}
		host.item = bound.item
		restarts := bound.restartsControlPlane() || dockerCounts && bound.restartsDocker()
		return restarts && !b.isRuledOut(step.written.When, host)
	})
}

// restartsControlPlane reports whether the action or its command can restart a component.
func (s *boundStep) restartsControlPlane() bool {
	isUnknown := slices.Equal(s.mayRestart, []string{"other static pods"}) // Only the run knows the components.
	return isUnknown || slices.ContainsFunc(s.restarted(), doubts.IsControlPlane)
}

// restartsDocker reports whether the action or its command can restart docker, which restarts all its containers.
func (s *boundStep) restartsDocker() bool {
	return slices.ContainsFunc(s.restarted(), func(name string) bool { return strings.TrimSuffix(name, ".service") == "docker" })
}

func (s *boundStep) restarted() []string {
	return slices.Concat(s.mayRestart, s.commands["argv"].RestartedUnits())
}

// isRuledOut reports whether a part of a condition is false on a host in every run, and so the whole.
func (b *builder) isRuledOut(condition *schema.Text, host PlannedHost) bool {
	if condition == nil {
		return false
	}
	values := b.valuesBeforeRun(host)
	delete(values, "run") // It differs between lint and a run.
	scope := language.Scope{Types: language.TypesOfValues(values), Budget: b.budget}
	scope.Types["groups"] = b.groupsType
	return slices.ContainsFunc(language.Conjuncts(condition.Value), func(part string) bool {
		var unknownNames schema.Diagnostics
		e := language.Compile(part, condition.At, scope, &unknownNames, expr.AsBool())
		if e == nil || !host.hasValuesFor(e) {
			return false
		}
		value, err := b.budget.Evaluate(e, values)
		return err == nil && value == false
	})
}
