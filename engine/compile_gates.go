package engine

import (
	"slices"

	"certbook/schema/display"
)

// A gate is a step that can say "not yet", such as a maintenance window or a question. This file decides what each
// gate guards. run_gates.go holds those steps back, and run_holds.go reports that.

// guarded says which steps a gate guards. Its values are part of the format of the log.
type guarded string

const (
	notAGate   guarded = ""
	restOfPlay guarded = "play"
	restOfRun  guarded = "run"
)

// findGates tells each gate of the plan what it guards.
func (b *builder) findGates() {
	changeFollows := false
	for _, play := range slices.Backward(b.plan.Plays) {
		for i := range play.Finally {
			if step := &play.Finally[i]; step.isGate(false) {
				step.setGuards(restOfPlay)
			}
		}
		onlyGatesFollow := true
		firstChange := slices.IndexFunc(play.Steps, func(step PlannedStep) bool { return step.Off == "" && step.changesSomeHost() })
		for i := range slices.Backward(play.Steps) {
			step := &play.Steps[i]
			followsChange := firstChange >= 0 && firstChange < i
			switch {
			case !step.isGate(changeFollows && !followsChange):
				// A hook is no step of the play, so adding one cannot make a gate guard less.
				onlyGatesFollow = onlyGatesFollow && (step.Off != "" || step.placed != nil)
				changeFollows = changeFollows || step.mayChange()
			case onlyGatesFollow, step.placed != nil, !step.spec.Postpones: // The last kind stops its host with an error.
				step.setGuards(restOfRun)
			default:
				step.setGuards(restOfPlay)
			}
		}
	}
	b.plan.markLookups()
	b.plan.markSurveys()
}

// isGate reports whether the step can hold later steps back. An assertion only does so if it comes before the changes.
// If its play has made one already, or none follows, it is a check.
func (s *PlannedStep) isGate(precedesChanges bool) bool {
	if s.Off != "" || s.spec.IsGate == nil {
		return s.Off == "" && s.spec.Postpones
	}
	return s.spec.IsGate(s.written.With) && (precedesChanges || s.asks())
}

// mayBeUsersGate reports whether the step's action can be a gate, and the user has written the step or its condition.
func (s *PlannedStep) mayBeUsersGate() bool {
	return (s.spec.Postpones || s.spec.IsGate != nil) && (s.hasOwnCondition || !s.isBuiltIn())
}

// isBuiltIn reports whether the step is Certbook's and not the site's, even if it stands in a copy of its playbook.
func (s *PlannedStep) isBuiltIn() bool { return isShipped(s.pos) || s.written.IsCopied }

// asks reports whether the step is a gate that puts a question to the user.
func (s *PlannedStep) asks() bool { return s.spec.IsGate != nil && s.spec.Effect == Waits }

// mayChange reports whether the step can do more than read on some host.
func (s *PlannedStep) mayChange() bool {
	return s.Off == "" && slices.ContainsFunc(s.bounds(), func(bound *boundStep) bool { return bound.effect != Reads })
}

// setGuards sets what the step and its items guard.
func (s *PlannedStep) setGuards(steps guarded) {
	s.guarding = steps
	for _, items := range s.items {
		for _, item := range items {
			item.guarding = steps
		}
	}
}

// markLookups marks the steps that change nothing, and whose results only gates read. An example is the request that
// fetches the state of a change request.
func (p *Plan) markLookups() {
	isOnlyForGates := map[string]bool{} // by the ID of each step that a later one reads
	for _, step := range slices.Backward(slices.Collect(p.allSteps)) {
		isHarmless := !step.changesSomeHost() && step.spec.Effect != Prepares
		step.isLookup = isOnlyForGates[step.documentID] && isHarmless && !step.isBuiltIn() && !step.placed.Opens()
		for _, id := range step.stepsRead() {
			soFar, isRead := isOnlyForGates[id]
			isOnlyForGates[id] = (soFar || !isRead) && (step.guarding != notAGate || step.isLookup)
		}
	}
}

// stepsRead returns the IDs of the steps whose results the expressions of the step read.
func (s *PlannedStep) stepsRead() (ids []string) {
	for _, bound := range s.bounds() {
		for _, e := range bound.expressions() {
			ids = appendNew(appendNew(ids, e.Steps...), e.RemoteSteps...)
		}
	}
	return ids
}

// markSurveys marks the built-in steps that also run on a host which is held back, because other hosts depend on them.
// These are the checks before the playbook's first change, and the plays that only decide something for all hosts.
func (p *Plan) markSurveys() {
	isBuiltInChange := func(step PlannedStep) bool { return step.isBuiltIn() && step.mayChange() && !step.takesLock() }
	isPerHost := func(step PlannedStep) bool { return !step.Once }
	isBeforeChanges := true
	for _, play := range p.Plays {
		changes := slices.ContainsFunc(play.Steps, isBuiltInChange)
		isBeforeChanges = isBeforeChanges && !changes
		isForAllHosts := !changes && !slices.ContainsFunc(play.Steps, isPerHost)
		for i := range play.Steps {
			step := &play.Steps[i]
			step.isSurvey = (isBeforeChanges || isForAllHosts) && step.isBuiltIn() && step.placed == nil
		}
	}
}

// GateWarnings names the gates that only guard their own play, although a later play may change their hosts.
func (p *Plan) GateWarnings() (warnings []string) {
	for i, play := range p.Plays {
		for _, gate := range play.Steps {
			if !gate.spec.Postpones || gate.guarding != restOfPlay || gate.isBuiltIn() {
				continue
			}
			if later := firstUnguardedPlay(p.Plays[i+1:], play.Hosts()); later != "" {
				warnings = append(warnings, display.Message("%s: the step %s only guards the rest of the play %q, so the play %q "+
					"can change the host while it is closed; to guard both, move it to a play of its own before them",
					gate.pos, gate.ID, play.Name, later))
			}
		}
	}
	return warnings
}

// firstUnguardedPlay returns the first of the plays that can change one of the hosts without passing a gate, or "".
func firstUnguardedPlay(plays []PlannedPlay, hosts []string) string {
	for _, play := range plays {
		if !slices.ContainsFunc(play.Hosts(), func(host string) bool { return slices.Contains(hosts, host) }) {
			continue
		}
		for _, step := range play.Steps {
			if step.spec.Postpones && step.guarding == restOfRun {
				return ""
			}
			if step.spec.Postpones && step.guarding == restOfPlay {
				break
			}
			if step.Off == "" && step.placed == nil && step.changesSomeHost() {
				return play.Name
			}
		}
	}
	return ""
}

// guardsLaterPlays reports whether the play changes nothing, and has a gate of the user that guards the later plays.
func (p PlannedPlay) guardsLaterPlays() bool {
	isSuchGate := func(step PlannedStep) bool {
		return step.guarding == restOfRun && step.placed == nil && !step.isBuiltIn()
	}
	changesHost := func(step PlannedStep) bool { return step.changesSomeHost() }
	return slices.ContainsFunc(p.Steps, isSuchGate) && !slices.ContainsFunc(p.Steps, changesHost)
}

// checkPostponingComesFirst reports steps that may postpone their play after an earlier step has changed
// the host. That would leave the host half done.
func (b *builder) checkPostponingComesFirst(steps []PlannedStep) {
	firstChange := ""
	for _, step := range steps {
		if step.spec.Postpones && firstChange != "" {
			b.errs.Add(step.pos, "step %q (%s) comes after step %q, which may change the host; "+
				"put it before that, so that no host is left half done", step.ID, step.Action, firstChange)
		}
		if firstChange == "" && step.Off == "" && step.changesSomeHost() {
			firstChange = step.ID
		}
	}
}
