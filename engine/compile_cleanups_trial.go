package engine

import (
	"errors"
	"maps"
	"reflect"
	"slices"

	"certbook/engine/internal/resume"
	"certbook/engine/language"
	"certbook/schema"

	"github.com/expr-lang/expr/types"
)

// This file evaluates the condition and the arguments of a cleanup before the run, as if one step had been skipped.

// skipTrial assumes that a step, the source, is skipped wherever that can happen although a cleanup runs.
type skipTrial struct {
	b      *builder
	steps  []stepInPlay // These are all steps of the plan.
	at     int          // This is the index of the source.
	source stepInPlay

	onOwnHost   map[string]bool            // On these hosts, the cleanup may run after the source was skipped there.
	onOtherHost map[string]bool            // On these hosts, a cleanup of another host may find it skipped.
	despiteStep map[string]map[string]bool // This is like onOwnHost, for other steps by their IDs.

	knownToRun map[resume.StepKey]bool // It has the answers of mayRun, which a chain of conditions asks very often.
}

func (b *builder) newSkipTrial(steps []stepInPlay, at int, cleanup stepInPlay) *skipTrial {
	t := &skipTrial{b: b, steps: steps, at: at, source: steps[at], despiteStep: map[string]map[string]bool{}}
	t.knownToRun = map[resume.StepKey]bool{}
	t.onOwnHost = b.hostsThatMaySkip(steps[:at+1], cleanup, true)
	if slices.ContainsFunc(cleanup.guardedArguments(), func(e *language.Expression) bool { return e.Remote }) {
		t.onOtherHost = b.hostsThatMaySkip(steps[:at+1], cleanup, false)
	}
	return t
}

// emptyText returns where an argument of the cleanup could get the empty text of the source on some host.
func (t *skipTrial) emptyText(cleanup stepInPlay) (use language.OutputUse, isFound bool) {
	isTried := map[*language.Expression]bool{} // Some have the same value on all hosts, of which there may be thousands.
	for _, host := range cleanup.play.Hosts() {
		if !t.onOwnHost[host] && len(t.onOtherHost) == 0 {
			continue
		}
		for _, item := range cleanup.itemsFor(host) {
			step := stepInPlay{item, cleanup.play}
			if item.Off != "" || !t.mayRun(step, host) {
				continue
			}
			for _, e := range item.guardedArguments() {
				if isTried[e] {
					continue
				}
				if use, isFound = t.emptyTextIn(e, step, host); isFound {
					return use, true
				}
				isTried[e] = t.onOwnHost[host] && !e.PerHost() && len(e.Vars) == 0 && cleanup.items == nil
			}
		}
	}
	return use, false
}

// emptyTextIn does that for one expression on one host.
func (t *skipTrial) emptyTextIn(e *language.Expression, step stepInPlay, host string) (language.OutputUse, bool) {
	if !t.source.mayGiveTextTo(e) {
		return language.OutputUse{}, false
	}
	for _, status := range []Status{StatusOK, StatusChanged, StatusFailed} {
		env := t.values(e, step, host, func(id, _ string) map[string]any { return t.result(id, status) })
		env["run"].(map[string]any)["failed"] = status == StatusFailed
		if skipped := t.skippedText(e, env); skipped != nil {
			return skipped.OutputUse, true
		}
	}
	// The outputs of other steps may lead to a branch that was not taken above.
	for _, use := range e.OutputsWithoutDefault() {
		use.IsList = t.source.items != nil
		staysList := use.IsList && e.Type != nil && e.Type.Kind() != reflect.String
		isSkipped := t.isSkipped(use.Host, host) || use.Host == types.Extra && len(t.onOtherHost) > 0
		if use.Step == t.source.ID && isText(t.source.spec, use.Path) && isSkipped && !staysList {
			return use, true
		}
	}
	return language.OutputUse{}, false
}

// skippedText returns the error with which a run would refuse an argument because of the source, or nil.
func (t *skipTrial) skippedText(e *language.Expression, env map[string]any) *language.SkippedTextError {
	_, err := e.EvalArgument(env, t.b.plan.listsTexts)
	skipped, _ := errors.AsType[*language.SkippedTextError](err)
	return skipped
}

// isSkipped reports whether a step on the host reader finds the source skipped on a host. "" stands for its own host.
func (t *skipTrial) isSkipped(host, reader string) bool {
	if host == "" || host == reader {
		return t.onOwnHost[reader]
	}
	return t.onOtherHost[host]
}

// mayRun reports whether the condition of a step can be true on a host.
func (t *skipTrial) mayRun(step stepInPlay, host string) bool {
	when := step.bound(host).when
	if when == nil {
		return true
	}
	key := resume.StepKey{Host: host, Step: step.ID}
	if answer, isKnown := t.knownToRun[key]; isKnown {
		return answer
	}
	env := t.values(when, step, host, func(id, onHost string) map[string]any {
		if onHost != host {
			return t.unknownResult(id, onHost)
		}
		return t.resultBefore(step, id, host)
	})
	env["run"] = asUnknown(t.b.Run.values())
	if !step.play.vars[host].hasValuesFor(when) {
		env["vars"] = nil
	}
	t.knownToRun[key] = when.MayHold(env)
	return t.knownToRun[key]
}

// resultBefore returns what a reader knows about another step of its host. So an uncordon that only follows a drain
// may read whatever the drain could.
func (t *skipTrial) resultBefore(reader stepInPlay, id, host string) map[string]any {
	at := slices.IndexFunc(t.steps, func(s stepInPlay) bool { return s.ID == id })
	readerAt := slices.IndexFunc(t.steps, func(s stepInPlay) bool { return s.ID == reader.documentID })
	if at < 0 || at >= readerAt || !t.onOwnHost[host] {
		return t.unknownResult(id, host)
	}
	other := t.steps[at]
	isGate := func(s stepInPlay) bool { return s.spec.Postpones }
	precedesGate := slices.ContainsFunc(t.steps[min(at, t.at):t.at], isGate) // That gate may be why the source is skipped.
	mayBeOfOtherHost := other.Once && !t.source.Once
	if precedesGate || mayBeOfOtherHost || other.placed.Opens() || !other.play.hasHost(host) {
		return t.unknownResult(id, host)
	}
	if _, isKnown := t.despiteStep[id]; !isKnown {
		t.despiteStep[id] = t.b.hostsThatMaySkip(t.steps[:t.at+1], other, true)
	}
	mayFail := false
	for _, item := range other.itemsFor(host) {
		step := stepInPlay{item, other.play}
		if !t.despiteStep[id][host] || !t.mayRun(step, host) {
			continue
		}
		if !t.failsFirst(step, host) {
			return t.unknownResult(id, host)
		}
		mayFail = true
	}
	if !mayFail || t.isSkippedByEmergency(other) {
		return t.result(id, StatusSkipped)
	}
	result := t.unknownResult(id, host)
	delete(result[language.UnknownOutputs].(map[string]language.Unknown), "changed")
	return result
}

// failsFirst reports whether a step does nothing on a host, because it needs a text of the source itself.
func (t *skipTrial) failsFirst(step stepInPlay, host string) bool {
	return slices.ContainsFunc(step.guardedArguments(), func(e *language.Expression) bool {
		return t.source.mayGiveTextTo(e) && t.skippedText(e, t.values(e, step, host, t.unknownResult)) != nil
	})
}

// isSkippedByEmergency reports whether it takes an emergency to skip the source, and that also skips another step.
func (t *skipTrial) isSkippedByEmergency(other stepInPlay) bool {
	isAt := func(s stepInPlay, place string) bool { return s.placed != nil && s.placed.Place == place }
	return isAt(t.source, schema.BeforeRun) && t.source.written.When == nil && isAt(other, schema.BeforeHost)
}

// values returns the environment of an expression. resultOf returns the results of the steps that are not skipped.
func (t *skipTrial) values(e *language.Expression, step stepInPlay, host string, resultOf func(id, host string) map[string]any) map[string]any {
	resultsOn := func(name string, ids []string) map[string]any {
		results := map[string]any{}
		for _, id := range ids {
			if id == t.source.ID && t.isSkipped(name, host) {
				results[id] = t.result(id, StatusSkipped)
			} else {
				results[id] = resultOf(id, name)
			}
		}
		return results
	}
	var own, remote []string
	for _, s := range t.steps {
		if e.AnyStep || slices.Contains(e.Steps, s.ID) {
			own = append(own, s.ID)
		}
		if e.AnyRemoteStep && e.Members[s.ID] || slices.Contains(e.RemoteSteps, s.ID) {
			remote = append(remote, s.ID)
		}
	}
	hosts, list := map[string]any{}, []any{}
	if e.Remote {
		for _, name := range slices.Sorted(maps.Keys(t.b.plan.Hosts)) {
			values := t.b.plan.Hosts[name].hostValues()
			values["steps"], values["excluded"] = resultsOn(name, remote), t.b.plan.Hosts[name].excluded
			hosts[name], list = values, append(list, values)
		}
	}
	x := &execution{plan: t.b.plan, specs: t.b.specs}
	env := t.b.valuesBeforeRun(step.play.vars[host])
	env["steps"], env["hosts"], env[language.HostList] = resultsOn(host, own), hosts, list
	env["run"], env[language.Item], env[language.Fallback] = t.b.Run.values(), step.bound(host).item, x.emptySkipped
	return env
}

// result returns a result of a step that has a status. Its outputs are empty, or missing if it is skipped.
func (t *skipTrial) result(id string, status Status) map[string]any {
	spec, r := t.b.specs[id], &stepResult{status: status}
	if status != StatusSkipped {
		r.outputs = spec.Outputs
	}
	if t.b.plan.loops[id] != nil {
		r = resultOfItems([]*stepResult{r})
	}
	return stepValues(spec, r)
}

// unknownResult returns a result of a step of which nothing can be read, on any host.
func (t *skipTrial) unknownResult(id, _ string) map[string]any {
	return asUnknown(t.result(id, StatusOK))
}

// asUnknown marks all values of a mapping as unknown, and returns it.
func asUnknown(values map[string]any) map[string]any {
	unknown := map[string]language.Unknown{}
	for name := range values {
		unknown[name] = language.Unknown{IsTruncated: true} // Not even a default may stand in for it.
	}
	values[language.UnknownOutputs] = unknown
	return values
}
