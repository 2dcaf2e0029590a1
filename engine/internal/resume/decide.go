package resume

import (
	"maps"
	"slices"
)

// Operation is a plan together with the history of its steps.
type Operation struct {
	Plays []Play

	// Again and Done have the steps that the user has named with --again and --done, as HOST/STEP.
	Again, Done []string
}

// Play is a play on all of its hosts.
type Play struct {
	Name    string
	Batches [][]HostPlay

	// RollsBackBatch is set if the failure of one host rolls back all hosts of its batch.
	RollsBackBatch bool

	// NeverEnds is set if each attempt goes through the play again, so that it asks its gates again.
	NeverEnds bool
}

// StepKey identifies a step on a host.
type StepKey struct{ Host, Step string }

// PlayKey identifies a play on a host.
type PlayKey struct{ Host, Play string }

// Decisions is what a resumed run has to do.
type Decisions struct {
	Steps map[StepKey]StepDecision
	Plays map[PlayKey]PlayDecision

	// RanOn has, for each step with once, the host that has run it or is to finish it.
	RanOn map[string]string
	// Questions has the steps with the verdict AskUser.
	Questions []StepKey
	// UnusedAnswers has the entries of Again and Done that apply to no step.
	UnusedAnswers []string
}

// StepDecision is the decision about a step on a host.
type StepDecision struct {
	Verdict Verdict

	// KeepsResult is set if expressions see the result from the log until the step gets a new one.
	KeepsResult bool
}

// PlayDecision is the decision about a play on a host.
type PlayDecision struct {
	// HasChanges is set if earlier attempts have changed something that was not reverted.
	HasChanges bool
	// HasActed is set if they have done that, or have run a harmless command that nothing has taken back.
	HasActed bool
	// Revertible is set if a failure of the resumed run rolls those changes back, too.
	Revertible bool
	// OwesFinally is set if finally has to run even if the resumed run does not reach the play.
	OwesFinally bool

	// StepsEnded is set if the resumed run only takes the play's locks and runs its finally.
	StepsEnded bool
	// Omit is set if there is nothing to do or to report, so that the play leaves the host out.
	Omit bool
}

// Decide returns what a run has to do that resumes an operation.
func Decide(op Operation) Decisions {
	d := decider{
		op:          op,
		progress:    map[string][]*Progress{},
		playActedAt: map[string]int{},
		out: Decisions{
			Steps:         map[StepKey]StepDecision{},
			Plays:         map[PlayKey]PlayDecision{},
			RanOn:         map[string]string{},
			UnusedAnswers: slices.Concat(op.Again, op.Done),
		},
	}
	for _, play := range op.Plays {
		for _, batch := range play.Batches {
			d.addBatch(play, batch)
		}
	}
	for _, host := range slices.Sorted(maps.Keys(d.progress)) {
		d.decideHost(d.progress[host])
	}
	return d.out
}

// decider holds what Decide knows about all hosts.
type decider struct {
	op  Operation
	out Decisions

	progress    map[string][]*Progress // by host, in the order of the plays
	playActedAt map[string]int         // by play: when it last acted on any host
	actedAt     int                    // when any play last acted on any host

	// lastWrite is the ID of the last step in the plan that writes something and is no command.
	lastWrite string
}

// addBatch finds out how far a play has come on the hosts of a batch.
func (d *decider) addBatch(play Play, batch []HostPlay) {
	var hosts []*Progress
	for _, host := range batch {
		hosts = append(hosts, NewProgress(host, d.op.Again))
	}
	// If a host that is half done fails, the whole batch is rolled back. So no host of it is final yet.
	mayBeRolledBack := play.RollsBackBatch && slices.ContainsFunc(hosts, (*Progress).halfDone)
	for _, p := range hosts {
		p.play = play.Name
		if mayBeRolledBack || play.NeverEnds {
			p.stepsEnded = false
			p.nothingLeft = false
		}
		d.progress[p.Host] = append(d.progress[p.Host], p)
		for _, step := range p.Steps {
			if writes := !step.ReadOnly && !step.IsCommand && !step.TakesLock; writes {
				d.lastWrite = step.ID
			}
			if p.hasActed(step) {
				d.playActedAt[play.Name] = max(d.playActedAt[play.Name], step.IntentAt)
				d.actedAt = max(d.actedAt, step.IntentAt)
			}
		}
	}
}

// decideHost decides about the plays and steps of a host. It goes from the last step to the first: as
// soon as it meets one that has acted, it knows that the operation has built on all earlier ones.
func (d *decider) decideHost(plays []*Progress) {
	builtOn := false
	laterPlayHasChanges := false
	for _, p := range slices.Backward(plays) {
		finallyHasActed := p.stepsEnded && slices.ContainsFunc(p.Finally, p.hasActed)
		if finallyHasActed || d.hasMovedOn(p) {
			builtOn = true
		}
		// A play that has done nothing, and on which nothing depends, starts from the beginning.
		matters := builtOn || p.nothingLeft || slices.ContainsFunc(p.Steps, p.hasActed)
		p.stepsEnded = p.stepsEnded && matters

		for _, step := range p.Finally {
			// finally has to follow the play's last step. If the resumed run has steps left, or an attempt has
			// run steps since, what this step did earlier does not count, and it runs anew.
			ranAfterLastStep := p.stepsEnded && !step.outdated
			d.decideStep(p, step, ranAfterLastStep)
		}
		for _, step := range slices.Backward(p.Steps) {
			builtOn = builtOn || p.hasActed(step) || d.concludesOperation(step)
			historyCounts := builtOn || p.stepsEnded || d.otherHostsBuiltOn(p, step)
			d.decideStep(p, step, historyCounts)
		}

		d.out.Plays[PlayKey{p.Host, p.play}] = PlayDecision{
			HasChanges:  p.HasChanges(),
			HasActed:    slices.ContainsFunc(p.Steps, p.hasActed),
			Revertible:  !p.stepsEnded && !laterPlayHasChanges,
			OwesFinally: p.owesFinally && !p.nothingLeft,
			StepsEnded:  p.stepsEnded,
			Omit:        d.canOmit(p),
		}
		laterPlayHasChanges = laterPlayHasChanges || p.HasChanges()
	}
}

// hasMovedOn reports whether all steps of a play have results on a host, and it has acted on another host
// since. Even if the play had nothing to do on the first host, it must not look at that host anew.
func (d *decider) hasMovedOn(p *Progress) bool {
	return p.allResultsAt > 0 && p.allResultsAt < d.playActedAt[p.play]
}

// concludesOperation reports whether a step that needs no rollback has begun to write the end of an operation, such as
// the removal of the keys that a rotation has kept. The hosts that were changed keep their results from before. If this
// host were looked at anew, a step that compares the hosts would see a state that has never existed.
func (d *decider) concludesOperation(s Step) bool {
	hasWritten := s.Prepares && s.beganChange() && !s.outdated
	return hasWritten && s.ID == d.lastWrite && d.actedAt > 0
}

// otherHostsBuiltOn reports whether a step has looked at something that all hosts share, and the operation
// has acted on some host since. That may have changed what the step would see now.
func (d *decider) otherHostsBuiltOn(p *Progress, s Step) bool {
	looksAtSharedState := s.ReadOnly && (s.Once || s.OnOtherMachine)
	answeredBeforeChange := s.Status == OK && s.ResultAt < d.actedAt
	return looksAtSharedState && answeredBeforeChange && !p.failed()
}

// decideStep decides about one step. Unless its history counts, it runs as in a new run.
func (d *decider) decideStep(p *Progress, s Step, historyCounts bool) {
	key := StepKey{p.Host, s.ID}
	name := p.nameOf(s)

	verdict := Run
	if historyCounts {
		verdict = p.verdictFromHistory(s)
	}
	given := answer{again: slices.Contains(d.op.Again, name), done: slices.Contains(d.op.Done, name)}
	verdict, answered := withAnswer(verdict, s, given)
	if answered {
		d.out.UnusedAnswers = slices.DeleteFunc(d.out.UnusedAnswers, func(other string) bool { return other == name })
	} else if p.mustAsk(s, verdict) {
		verdict = AskUser
		d.out.Questions = append(d.out.Questions, key)
	}

	// If the resumed run fails before the step, finally may still ask what the step has done.
	finallyMayRead := p.owesFinally && s.beganChange()
	d.out.Steps[key] = StepDecision{Verdict: verdict, KeepsResult: verdict != Run || finallyMayRead}
	if s.Once && verdict != Run {
		d.assignOnce(p.Host, s)
	}
}

// assignOnce records the host of a step with once. A step that was cut off is finished where it began,
// unless another host has its result.
func (d *decider) assignOnce(host string, s Step) {
	cutOff := !s.hasResult() && !s.Failed
	unassigned := d.out.RanOn[s.ID] == ""
	if s.servesOtherHosts() || cutOff && unassigned {
		d.out.RanOn[s.ID] = host
	}
}

// canOmit reports whether a play can leave a host out altogether.
func (d *decider) canOmit(p *Progress) bool {
	if !p.nothingLeft || p.HasFindings {
		return false
	}
	needsLock := slices.ContainsFunc(p.Steps, func(s Step) bool { return s.TakesLock })
	repeatsFinally := slices.ContainsFunc(p.Finally, func(s Step) bool { return slices.Contains(d.op.Again, p.nameOf(s)) })
	return !needsLock && !repeatsFinally
}
