package engine

import (
	"fmt"
	"slices"
	"sync"

	"certbook/engine/internal/hooks"
	"certbook/engine/language/reads"
	"certbook/schema"
)

// A freeze or an approval at before_run is meant for every run on the site's hosts. So a playbook that does not declare
// that hook point gets an implied one before its first change. It has only the gates, and the lookups that they read.

// impliedHookPoint describes the play that the compiler has added for the gates.
type impliedHookPoint struct {
	play    string
	leftOut []schema.Step        // These hooks do not run, because the playbook has no hook point for them.
	notes   []*schema.Diagnostic // They name those of the hooks that stand at before_run.
}

// withImpliedHookPoint returns a playbook with a play for the gates at before_run. If it needs none, the description is nil.
func (c Compiler) withImpliedHookPoint(playbook *schema.Playbook) (*schema.Playbook, *impliedHookPoint) {
	if c.HasNoGates || playbook.HasPlace(schema.BeforeRun) {
		return playbook, nil
	}
	gates := c.gatesWithLookups(playbook)
	if len(gates) == 0 {
		return playbook, nil
	}
	firstPlay, hosts := c.playsToHold(playbook)
	if len(hosts) == 0 {
		return playbook, nil
	}

	pos := schema.Pos{Source: &schema.Source{Name: "<before_run>"}}
	play := schema.Play{
		Name:      schema.Text{Value: unusedPlayName(playbook, "before run"), Pos: pos},
		OnFailure: "stop",
		Places:    []schema.Place{{Name: schema.BeforeRun, Pos: pos}},
	}
	for _, host := range hosts {
		play.Hosts = append(play.Hosts, schema.Text{Value: host, Pos: pos})
	}
	out := *playbook
	at := slices.IndexFunc(out.Plays, func(other schema.Play) bool { return other.Name.Value == firstPlay })
	out.Plays = slices.Insert(slices.Clone(out.Plays), at, play)

	implied := &impliedHookPoint{play: play.Name.Value}
	out.Placed = nil
	for _, placed := range playbook.Placed {
		var kept schema.Steps
		for _, step := range placed.Steps {
			switch {
			case placed.At.Value != schema.BeforeRun:
				kept = append(kept, step)
			case gates[step.ID.Value]:
				kept = append(kept, step)
			case step.Off == "":
				text := fmt.Sprintf("playbook %q has no hook point before_run, so the step %s does not run", playbook.Name.Value, step.ID.Value)
				implied.notes = append(implied.notes, &schema.Diagnostic{Pos: step.ID.Pos, Message: text})
			}
			if !gates[step.ID.Value] && !playbook.HasPlace(placed.At.Value) {
				implied.leftOut = append(implied.leftOut, step)
			}
		}
		out.Placed = append(out.Placed, schema.PlacedSteps{At: placed.At, Steps: kept})
	}
	out.NotApplied = slices.Concat(out.NotApplied, implied.notes)
	return &out, implied
}

// gatesWithLookups returns the IDs of the enabled gates at before_run, and of the hooks there whose results they need.
func (c Compiler) gatesWithLookups(playbook *schema.Playbook) map[string]bool {
	var steps []schema.Step
	for _, placed := range playbook.Placed {
		if placed.At.Value == schema.BeforeRun {
			steps = append(steps, placed.Steps...)
		}
	}
	needed, isRead := map[string]bool{}, map[string]bool{}
	for _, step := range slices.Backward(steps) {
		isGate := step.Off == "" && c.Registry[step.Action.Value].CanBeGate(step.With)
		if !isGate && !isRead[step.ID.Value] {
			continue
		}
		needed[step.ID.Value] = true
		for _, id := range reads.Of(step, reads.AllKeys).FieldsOf("steps") {
			isRead[id] = true
		}
	}
	return needed
}

// playsToHold returns the first play that does more than read, and the hosts of that play and of the later ones. There
// are no hosts if the playbook cannot change any. Only its compiled steps tell that, so it is compiled without the gates.
func (c Compiler) playsToHold(playbook *schema.Playbook) (firstPlay string, hosts []string) {
	plan := c.draft(playbook)
	if !plan.CanChangeHosts() {
		return "", nil
	}
	acts := func(step PlannedStep) bool { return step.mayChange() && !step.takesLock() }
	for _, play := range plan.Plays {
		if firstPlay == "" && slices.ContainsFunc(slices.Concat(play.Steps, play.Finally), acts) {
			firstPlay = play.Name
		}
		if firstPlay != "" {
			hosts = append(hosts, play.Hosts()...)
		}
	}
	slices.Sort(hosts)
	return firstPlay, slices.Compact(hosts)
}

// draft compiles the steps of a playbook, only to learn what they do. The real compilation reports any error.
func (c Compiler) draft(playbook *schema.Playbook) *Plan {
	expanded, placed, err := hooks.Expand(playbook, c.Registry.actionAtPlace, func(schema.Step) bool { return false })
	if err != nil {
		return &Plan{}
	}
	c.Cache = nil
	b := newBuilder(c, expanded, placed)
	b.addPlays()
	return b.plan
}

// hookOnlyAsks returns a function that reports whether a hook of a playbook is a query, or only judges.
func (c Compiler) hookOnlyAsks(playbook *schema.Playbook) func(hook schema.Step) bool {
	steps := sync.OnceValue(func() []*PlannedStep { return slices.Collect(c.draft(playbook).allSteps) })
	return func(hook schema.Step) bool {
		isCopy := func(step *PlannedStep) bool { return step.placed != nil && step.written.ID.Pos == hook.ID.Pos }
		acts := func(step *PlannedStep) bool { return isCopy(step) && (!step.onlyAsks() || step.spec.Effect == Waits) }
		return slices.ContainsFunc(steps(), isCopy) && !slices.ContainsFunc(steps(), acts)
	}
}

func unusedPlayName(playbook *schema.Playbook, name string) string {
	for slices.ContainsFunc(playbook.Plays, func(play schema.Play) bool { return play.Name.Value == name }) {
		name = "gates " + name
	}
	return name
}

// finishImpliedHookPoint marks the added play in the plan, and reports the steps in it that are more than a lookup.
func (b *builder) finishImpliedHookPoint(implied *impliedHookPoint) {
	at := slices.IndexFunc(b.plan.Plays, func(play PlannedPlay) bool { return play.Name == implied.play })
	play, held := &b.plan.Plays[at], &b.plan.Plays[at+1]
	play.isImplied = true
	play.Group = held.Group // Its own list has the name of every host.

	for i := range held.Steps { // A timer needs the expiry dates most of all while it is held back.
		step := &held.Steps[i]
		if !step.onlyAsks() {
			break
		}
		step.readsDates = step.spec.Logged && step.spec.Rechecked && len(step.stepsRead()) == 0
	}

	const fix = `add the hook points before_run and after_run to the playbook, each as "- place: NAME" in a play of its own`
	for _, step := range play.Steps {
		if step.placed.Opens() || step.spec.CanBeGate(step.written.With) || step.onlyAsks() {
			continue
		}
		if step.changesSomeHost() {
			b.errs.Add(step.pos, "a gate needs the step %s, which may change something, but playbook %q has no hook point for it",
				step.ID, b.plan.Name).Hint = "if it changes nothing, give it read_only: true; otherwise " + fix
			continue
		}
		for _, hook := range implied.leftOut { // That hook may be there to take back what the step has done.
			acts := hook.Off == "" && b.Registry.actionAtPlace(hook.Action.Value).Acts
			readsGateOrLookup := slices.ContainsFunc(reads.Of(hook, reads.AllKeys).FieldsOf("steps"), func(id string) bool {
				at := play.index(id)
				return at >= 0 && (id == step.ID || slices.Contains(play.Steps[at].stepsRead(), step.ID))
			})
			if acts && readsGateOrLookup {
				b.errs.Add(step.pos, "a gate needs the step %s, but playbook %q has no hook point for the step %s, which may be its cleanup",
					step.ID, b.plan.Name, hook.ID.Value).Hint = "if " + step.ID + " changes nothing, give it read_only: true; otherwise " + fix
			}
		}
	}
}
