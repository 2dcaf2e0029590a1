package documents

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"certbook/actions"
	"certbook/actions/certs"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// A restraint is a setting with which a site keeps a run from replacing a file, or from restarting a process: a variable,
// an argument, a condition or a disabled step. A check must not advise such a run, so it names the setting instead.

// restrainingVariable is a variable of the shipped playbooks that can make a step leave work undone.
type restrainingVariable struct {
	name     string
	argument string // the argument of the steps that get it; "" if only their conditions read it
	usual    string // the value that restrains nothing, as --set takes it

	// restrains reports whether a value keeps a step from meeting a need.
	restrains func(value any, need certs.Need) bool
}

// restrainingVariables has all of them. A test makes sure that no other variable of a renewal is overlooked.
var restrainingVariables = []restrainingVariable{
	{"names", "names", "[all]", func(value any, need certs.Need) bool {
		names, _ := value.([]any)
		return len(names) > 0 && !slices.Contains(names, "all") && !slices.Contains(names, any(need.Name))
	}},
	{"missing", "missing", "generate", func(value any, need certs.Need) bool {
		return need.IsMissing && (value == "skip" || value == "fail")
	}},
	{"restart", "method", "auto", func(value any, _ certs.Need) bool { return value == "none" }},
	{"renew_kubelet_server", "", "true", func(value any, _ certs.Need) bool { return value == false }},
}

// HasSettings reports whether the site has any overlay or variable.
func (l *Loaded) HasSettings() bool {
	return len(l.written) > 0 || slices.ContainsFunc(l.userVariables(), func(vars map[string]schema.Value) bool { return len(vars) > 0 })
}

// Restraints finds the restraints of one playbook. It may be used concurrently.
type Restraints struct {
	docs  *Loaded
	plan  *engine.Plan
	steps map[string]schema.Step // with the changes of the overlays, by their IDs

	possible once[string, []engine.HostStep] // by action: the steps whose condition is not known to be false
}

// Restraints compiles the documents, to find out what they keep a run from doing.
func (l *Loaded) Restraints() (*Restraints, error) {
	plan, err := l.Compile(l.Actions(actions.Context{}), NewDryRun())
	r := &Restraints{docs: l, plan: plan, steps: map[string]schema.Step{}}
	for _, play := range withFitting(l.Playbook, slices.Concat(l.site, l.overlays)).Plays {
		for _, step := range play.Steps {
			r.steps[step.ID.Value] = step
		}
	}
	return r, err
}

// On returns the advice about a setting that keeps all steps from meeting a need, or the zero value.
func (r *Restraints) On(need certs.Need) (fix advice.Advice) {
	// A site that does without the proof restarts its components by hand, and its own steps may do that for it.
	if need.Action == "restart-container" && (r.plan.Hosts[need.Host].Vars["verify_served"] == false || r.hasOwnSteps()) {
		return fix
	}
	for _, step := range r.stepsFor(need) {
		ofStep := r.onStep(step, need)
		if ofStep.IsZero() && need.Action != "install-cas" { // Each step that installs CAs does so on other hosts.
			return ofStep
		}
		fix = cmp.Or(fix, ofStep)
	}
	return fix
}

// stepsFor returns the steps that could meet a need, including the disabled ones.
func (r *Restraints) stepsFor(need certs.Need) (steps []schema.Step) {
	for _, play := range r.plan.Plays {
		for _, planned := range play.Steps {
			step := r.steps[planned.ID]
			makesNoFile := step.With["only_remove"].Node != nil
			restartsOnlyEtcd := step.With["components"].Node != nil && reflect.DeepEqual(step.With["components"].Plain(), []any{"etcd"})
			if planned.Action == need.Action && !makesNoFile && !restartsOnlyEtcd && slices.Contains(play.Hosts(), need.Host) {
				steps = append(steps, step)
			}
		}
	}
	return steps
}

// hasOwnSteps reports whether an overlay inserts steps among those of the playbook. They may replace a disabled one.
func (r *Restraints) hasOwnSteps() bool {
	isAmongSteps := func(in schema.Insertion) bool { return in.Before != nil || in.After != nil }
	return slices.ContainsFunc(r.docs.written, func(overlay *schema.Overlay) bool { return slices.ContainsFunc(overlay.Insert, isAmongSteps) })
}

// onStep returns the advice about a setting that keeps one step from meeting a need, or the zero value.
func (r *Restraints) onStep(step schema.Step, need certs.Need) advice.Advice {
	if step.Off != "" && !r.hasOwnSteps() {
		return advice.Manual(display.Message(
			"the step %s is disabled (%s), so no run fixes this; enable it, and repair again",
			step.ID.Value, step.OffPos))
	}
	hasShippedCondition := step.When != nil && IsShipped(step.When.Pos.Source)
	if step.When != nil && !hasShippedCondition && !r.mayRun(step, need) {
		return advice.Manual(display.Message(
			"the condition of the step %s (%s) is false, so no run fixes this; change it, and repair again",
			step.ID.Value, step.When.Pos))
	}
	for _, v := range restrainingVariables {
		argument := step.With[v.argument]
		if argument.Node != nil && v.restrains(argument.Plain(), need) {
			return advice.Manual(display.Message(
				"the argument %s of the step %s (%s) prevents the fix; change it, and repair again",
				v.argument, step.ID.Value, argument.Pos()))
		}
		isPassed := argument.Node != nil && argument.Plain() == "${vars."+v.name+"}"
		isRequired := hasShippedCondition && strings.Contains(step.When.Value, "vars."+v.name)
		if (isPassed || isRequired) && v.restrains(r.plan.Hosts[need.Host].Vars[v.name], need) {
			return r.onVariable(v, need.Host)
		}
	}
	return advice.Advice{}
}

// mayRun reports whether the condition of a step is not known to be false on the host of a need.
func (r *Restraints) mayRun(step schema.Step, need certs.Need) bool {
	possible, _ := r.possible.get(need.Action, func() ([]engine.HostStep, error) { return r.plan.StepsOf(need.Action), nil })
	return slices.ContainsFunc(possible, func(s engine.HostStep) bool { return s.Host == need.Host && s.Written.ID.Value == step.ID.Value })
}

// onVariable returns the advice about a variable. It is a repair, because that finds out which master has to come first.
func (r *Restraints) onVariable(v restrainingVariable, host string) advice.Advice {
	assigned := r.docs.compiler().Assignments(host, v.name) // The playbook's default is among them.
	repair := advice.Advice{Verb: advice.VerbRepair, Set: advice.Join(v.name + "=" + v.usual)}
	value := strings.ReplaceAll(fmt.Sprint(r.plan.Hosts[host].Vars[v.name]), " ", ",") // A list needs commas.
	setting := fmt.Sprintf("%s=%s (%s)", v.name, value, assigned[len(assigned)-1].Pos())
	if v.name == "restart" {
		return repair.After(display.Message("%s prevents the required restart; change it, or override it once",
			setting))
	}
	return repair.After(display.Message("%s prevents the required renewal; change it, or override it once", setting))
}
