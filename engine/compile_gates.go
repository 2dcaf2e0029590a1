package engine

import (
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// A gate is a step that can say "not yet", such as a maintenance window or a question. This file decides what each
// gate guards. run_gates.go holds those steps back, and run_holds.go reports that.

// guarded says which steps a gate guards. Its values are part of the format of the log.
type guarded string

const (
	notAGate   guarded = ""
	restOfPlay guarded = "play"
	restOfRun  guarded = "run"

	// laterWork is the rest of the run too. The gate stands among the steps that it guards, so it is also asked on a
	// host that has nothing to do, and only holds work back if there is some.
	laterWork guarded = "work"
)

func (g guarded) reachesLaterPlays() bool { return g == restOfRun || g == laterWork }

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
			case step.isBuiltIn():
				step.setGuards(restOfPlay)
			default:
				step.setGuards(laterWork)
			}
		}
	}
	b.plan.markLookups()
	b.checkCleanupsBehindGates()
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

// isBuiltIn reports whether the step is Certbook's and not the site's, even if it stands in a copy of its playbook.
func (s *PlannedStep) isBuiltIn() bool { return isShipped(s.pos) || s.written.IsCopied }

// isReplaced reports whether an overlay of the site has given the step another action.
func (s *PlannedStep) isReplaced() bool {
	action := s.written.Action.Pos
	return !isShipped(action) && action.Source != s.pos.Source
}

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

// checkCleanupsBehindGates refuses a gate that stands between a step such as a command and a later play, which may be
// its cleanup. In a run that must start, such a gate only guards its own play.
func (b *builder) checkCleanupsBehindGates() {
	for i, play := range b.plan.Plays {
		for j := range play.Steps {
			gate := &play.Steps[j]
			onlyWaitsForAnswer := gate.asks() && !gate.spec.Postpones // Whoever answers no can resume the run.
			if gate.guarding == notAGate || gate.placed != nil || gate.isBuiltIn() || onlyWaitsForAnswer {
				continue
			}
			earlier := b.plan.actionsBefore(i, j)
			mayBeWork := func(step stepInPlay) bool { return !step.isLookup || !step.play.hasOnlyGates() }
			gate.followsWork = slices.ContainsFunc(earlier, mayBeWork)
			command, cleanup := b.plan.stepWithCleanup(earlier, i)
			if cleanup == "" || play.hasOnlyGates() {
				continue
			}
			b.refuseNewRun(&schema.Diagnostic{
				Pos: gate.pos,
				Message: display.Message("the gate %s would also hold back the play %q, which may be the cleanup of the step %s",
					gate.ID, cleanup, command),
				Hint: display.Message("move the gate and its lookups to a play of their own, as in {name: gates, hosts: [%s], steps: [...]}, "+
					"or in an overlay to at: before_run; they must come before the step %s if that needs a cleanup; "+
					"if it only asks, give it read_only: true", play.Group, command),
			})
			if gate.guarding == laterWork {
				gate.setGuards(restOfPlay)
			}
		}
	}
}

// actionsBefore returns the steps of the user that may leave something behind before a gate is asked. The gate is given
// by the indexes of its play and of itself.
func (p *Plan) actionsBefore(playIndex, gateIndex int) (found []stepInPlay) {
	for i := range p.Plays[:playIndex+1] {
		play := &p.Plays[i]
		for j := range play.Steps {
			isEarlier := i < playIndex || j < gateIndex
			if isEarlier && play.Steps[j].isUsersAction() {
				found = append(found, stepInPlay{&play.Steps[j], play})
			}
		}
	}
	return found
}

// stepWithCleanup returns the ID of one of some steps, and the name of a play after that of a gate which may be its
// cleanup on a host of the gate. Both are "" if there is none. The steps in finally do not count, because they still run.
func (p *Plan) stepWithCleanup(earlier []stepInPlay, playOfGate int) (id, cleanup string) {
	own := &p.Plays[playOfGate]
	for _, step := range earlier {
		seemsToBeLookup := step.isLookup && (step.play == own || step.play.hasOnlyGates())
		mayCleanUp := func(later PlannedStep) bool {
			switch {
			case !later.isUsersAction():
				return false
			case seemsToBeLookup: // It may still be a drain, whose cleanup is a command too.
				return later.isCommand()
			}
			return step.isCommand() || later.takesBackFileOf(step.PlannedStep)
		}
		for _, later := range p.Plays[playOfGate+1:] {
			if slices.ContainsFunc(later.Steps, mayCleanUp) && shareHost(*step.play, *own, later) {
				return step.ID, later.Name
			}
		}
	}
	return "", ""
}

// takesBackFileOf reports whether the step writes or removes the file that another one has written, such as a flag that
// takes a node out of a load balancer.
func (s *PlannedStep) takesBackFileOf(writer *PlannedStep) bool {
	dest := writer.written.With["dest"]
	if dest.Node == nil || dest.Node.Value == "" || writer.spec.CheckFiles == nil {
		return false
	}
	if other := s.written.With["dest"]; other.Node != nil {
		return other.Node.Value == dest.Node.Value
	}
	argv := s.written.With["argv"]
	return argv.Node != nil && changeOfFile().MatchString(argv.String()) && strings.Contains(argv.String(), dest.Node.Value)
}

// changeOfFile matches a command that can replace or remove a file. As JSON, a redirection is \u003e.
var changeOfFile = lazy.Regexp(`\b(rm|unlink|mv|cp|sed|tee|truncate|find)\b|>|\\u003e`)

// shareHost reports whether some host is in each of the plays.
func shareHost(plays ...PlannedPlay) bool {
	count := map[string]int{}
	for _, play := range plays {
		for _, host := range play.Hosts() {
			if count[host]++; count[host] == len(plays) {
				return true
			}
		}
	}
	return false
}

// isUsersAction reports whether the user has written the step into a play, and it does more than ask or wait.
func (s *PlannedStep) isUsersAction() bool {
	return !s.isBuiltIn() && s.placed == nil && !s.onlyAsks() && s.spec.Effect != Waits
}

// onlyAsks reports whether the step leaves nothing behind on any host, as a query or a GET request.
func (s *PlannedStep) onlyAsks() bool {
	acts := func(bound *boundStep) bool { return bound.effect != Reads && bound.repeat != RepeatAsks }
	return s.Off != "" || !slices.ContainsFunc(s.bounds(), acts)
}

// hasOnlyGates reports whether the play does nothing but ask its gates.
func (p PlannedPlay) hasOnlyGates() bool {
	hasGate := false
	for _, step := range p.Steps {
		hasGate = hasGate || step.guarding != notAGate
		if !step.isLookup && !step.onlyAsks() && step.spec.Effect != Waits {
			return false
		}
	}
	return hasGate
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
