package hooks

import (
	"cmp"
	"maps"
	"slices"

	"gopkg.in/yaml.v3"

	"certbook/engine/language/reads"
	"certbook/schema"
)

// Some plays write CAs or keys on several hosts at once, before those hosts reach before_host. A drain must not run
// there, but a gate has to hold. So such a play begins with a before_host that has only the gates and their lookups.

// playsAheadOfHooks has the names of these plays, by playbook.
var playsAheadOfHooks = map[string][]string{
	"extend-ca":     {"extend", "workers"},
	"restore-ca":    {"source"},
	"rotate-ca":     {"keys"},
	"rotate-sa-key": {"keys"},
}

// earlyGates returns the steps with which a play has to begin, if it is ahead of the hooks. play is its index.
func (e *expander) earlyGates(play int) []schema.Step {
	plays := e.book.Plays
	builtIn := cmp.Or(e.book.BasedOn.Value, e.book.Name.Value)
	isAhead := slices.Contains(playsAheadOfHooks[builtIn], plays[play].Name.Value)
	beforeRun := slices.IndexFunc(plays[:play], func(p schema.Play) bool { return len(p.Places) > 0 && p.Places[0].Name == schema.BeforeRun })
	if !isAhead || beforeRun < 0 || len(plays[play].Places) > 0 {
		return nil
	}
	gates := e.gatesWithLookups(e.stepsThatCanRunIn(play))
	if len(gates) == 0 {
		return nil
	}

	place := plays[beforeRun].Places[0] // Its arguments fit every host.
	place.Name, place.Previous, place.With = schema.BeforeHost, "", schema.Arguments{}
	maps.Copy(place.With, plays[beforeRun].Places[0].With)
	if !place.With["stage"].IsNull() { // New keys are the beginning of a rotation, wherever it is to end.
		place.With["stage"] = schema.Literal("trust", "<before_host>")
	}
	if builtIn == "extend-ca" && place.With["down"].IsNull() {
		setDown(&place, stepsOf(plays[:play]))
	}
	opener := e.newOpenerStep(play, place, place.Name)
	e.placed[opener.ID.Value].OnlyGates = true
	e.placed[opener.ID.Value].HoldingUp = nil // The other openers name those.
	return append([]schema.Step{opener}, e.copiesAt(play, place, opener, gates)...)
}

// setDown lets a hook point take change.down from the earlier step that has read the CAs. before_run of extend-ca does
// not have that argument, because after_run would inherit it, and skip hooks on a node that the run has repaired.
func setDown(place *schema.Place, earlier []schema.Step) {
	for _, step := range earlier {
		if step.Action.Value != "read-cas" {
			continue
		}
		text := "${steps?." + step.ID.Value + "?.impaired ?? false}"
		node := yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text, Line: place.Pos.Line, Column: place.Pos.Column}
		place.With["down"] = schema.Value{Node: &node, Source: place.Pos.Source}
		return
	}
}

// stepsThatCanRunIn returns the gates and queries at before_host that have all they need at the beginning of a play.
func (e *expander) stepsThatCanRunIn(play int) (steps []schema.Step) {
	earlier := slices.Concat(stepsOf(e.book.Plays[:play]), e.stepsAt(schema.BeforeRun))
	isMissing := func(id string) bool {
		return !slices.ContainsFunc(earlier, hasID(id)) && !slices.ContainsFunc(steps, hasID(id))
	}
	hooks := e.stepsAt(schema.BeforeHost)
	var isRead reads.Names
	for _, step := range hooks {
		isRead = append(isRead, reads.Of(step, reads.AllKeys)...)
	}
	for i, step := range hooks {
		if step.Off != "" || slices.ContainsFunc(reads.Of(step, reads.AllKeys).FieldsOf("steps"), isMissing) {
			continue
		}
		// A query that follows a drain may ask what has become of that.
		if e.isGate(step) || isRead.Has("steps", step.ID.Value) && !slices.ContainsFunc(hooks[:i+1], e.doesWork) {
			steps = append(steps, step)
		}
	}
	return steps
}

// gatesWithLookups returns the gates among some steps, and the steps whose results they need.
func (e *expander) gatesWithLookups(steps []schema.Step) (needed []schema.Step) {
	var isRead reads.Names
	for _, step := range slices.Backward(steps) {
		if e.isGate(step) || isRead.Has("steps", step.ID.Value) {
			needed = slices.Insert(needed, 0, step)
			isRead = append(isRead, reads.Of(step, reads.AllKeys)...)
		}
	}
	return needed
}

// isGate reports whether a step is a gate that needs no person. A question is only asked when its host's turn has come.
func (e *expander) isGate(step schema.Step) bool {
	isGate := e.actionOf(step.Action.Value).IsSilentGate
	return isGate != nil && isGate(step.With)
}

func (e *expander) doesWork(step schema.Step) bool { return step.Off == "" && !e.onlyAsks(step) }
