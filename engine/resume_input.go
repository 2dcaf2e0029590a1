package engine

import (
	"slices"

	"certbook/engine/internal/hooks"
	"certbook/engine/internal/resume"
)

// This file puts the steps of a plan and their state in the logs side by side, in the terms of package resume.

// describe returns a plan with the history of its steps.
func (p *Past) describe(plan *Plan) resume.Operation {
	op := resume.Operation{Again: p.Again, Done: p.Settled}
	reads := plan.readOutputs()
	for i := range plan.Plays {
		play := &plan.Plays[i]
		if play.runsLast { // Each attempt has its own end.
			continue
		}
		described := resume.Play{Name: play.Name, RollsBackBatch: play.OnFailure == "rollback", NeverEnds: hooks.PrecedesWholeRun(play.place) || play.guardsLaterPlays()}
		for _, batch := range play.Batches {
			var hosts []resume.HostPlay
			for _, host := range batch {
				hosts = append(hosts, p.describePlay(play, host, reads))
			}
			described.Batches = append(described.Batches, hosts)
		}
		op.Plays = append(op.Plays, described)
	}
	return op
}

// progress returns how far the operation has come with a play on a host.
func (p *Past) progress(play *PlannedPlay, host string) *resume.Progress {
	return resume.NewProgress(p.describePlay(play, host, nil), p.Again)
}

func (p *Past) describePlay(play *PlannedPlay, host string, reads outputReads) resume.HostPlay {
	describeAll := func(steps []PlannedStep) []resume.Step {
		var list []resume.Step
		for _, step := range stepsOn(host, steps) {
			history := p.stepOf(play, step, host).history(step, host, reads)
			list = append(list, resume.Step{ID: step.ID, Definition: step.definition(host), History: history})
		}
		return list
	}
	return resume.HostPlay{
		Host:        host,
		Steps:       describeAll(play.Steps),
		Finally:     describeAll(play.Finally),
		LoggedDone:  slices.Contains(p.Done[play.Name], host),
		LoggedEnded: slices.Contains(p.Ended[play.Name], host),
		HasFindings: p.hasFindings(play, host),
	}
}

// hasFindings reports whether a play has found problems on a host that are still there.
func (p *Past) hasFindings(play *PlannedPlay, host string) bool {
	foundSomething := func(step *PlannedStep) bool { return len(p.stepOf(play, step, host).findings) > 0 }
	return len(p.findingsOf(play, host)) > 0 || slices.ContainsFunc(stepsOn(host, play.Finally), foundSomething)
}

// stepOf returns the state of a step of a play on a host. It is empty if no attempt has reached the step.
func (p *Past) stepOf(play *PlannedPlay, step *PlannedStep, host string) *loggedStep {
	if logged := p.state().step(host, step.ID); logged != nil && logged.play == play.Name {
		return logged
	}
	return &loggedStep{}
}

// definition returns what kind of step this is on a host.
func (s *PlannedStep) definition(host string) resume.Definition {
	bound := s.bound(host)
	onlyWaits := bound.effect == Waits && !s.isCommand()
	d := resume.Definition{
		IsCommand:        s.isCommand(),
		ReadOnly:         bound.effect == Reads || bound.repeat == RepeatAsks || onlyWaits,
		Prepares:         bound.effect == Prepares,
		TakesLock:        s.takesLock(),
		MayPostpone:      s.spec.Postpones || s.isLookup,
		Idempotent:       bound.repeat == RepeatChecks,
		ActsEachTime:     bound.repeat == RepeatActs,
		RestartsEachTime: bound.restartsEachTime,
		IsRoutine:        s.placed != nil || s.isBuiltIn(),
		Once:             s.Once,
		OnOtherMachine:   s.On != "",
		MayFail:          s.Warns,
		Name:             s.documentID,
	}
	for _, e := range bound.expressions() {
		d.Reads = append(d.Reads, e.Steps...)
	}
	return d
}

// isCommand reports whether the engine does not know what the step's action does.
func (s *PlannedStep) isCommand() bool { return s.spec.Rollback() == NotReverted }

// takesLock reports whether the step takes a lock, which ends with its run.
func (s *PlannedStep) takesLock() bool {
	_, ok := s.spec.New(Workspace{}).(RunLocker)
	return ok
}

// resumeStatus translates the statuses that a step can have in the logs. Any other is resume.Unfinished.
var resumeStatus = map[Status]resume.Status{
	StatusOK:      resume.OK,
	StatusChanged: resume.Changed,
	StatusSkipped: resume.Skipped,
	StatusFailed:  resume.Tolerated,
}

// history returns what the logs say about the step.
func (s *loggedStep) history(step *PlannedStep, host string, reads outputReads) resume.History {
	h := resume.History{
		Reached:     s.play != "",
		Status:      resumeStatus[s.status],
		Failed:      s.failed,
		Applied:     len(s.toRevert(step, host)) > 0,
		Uncertain:   s.uncertain,
		Losses:      s.losses,
		EndedUnseen: s.endedUnseen,
		Reverted:    s.reverted,
		Postponed:   s.postponed != "",
		WroteFiles:  s.wroteFiles,
		Times:       s.Times,
	}
	h.OutputMissing, h.FinallyNeedsOutput = reads.missing(step, step.secrets.JoinOutputs(s.outputs))
	for _, change := range s.intent {
		h.Targets = append(h.Targets, resume.Target{Subject: change.Subject, Path: change.Path})
	}
	return h
}

// toRevert returns the attempts whose work with the step a rollback still has to revert.
func (s *loggedStep) toRevert(step *PlannedStep, host string) []Attempt {
	if step.bound(host).effect != Changes {
		return nil
	}
	// Restoring the files of a host reverts every change, but it does not undo a command.
	isGone := func(a Attempt) bool { return a.restored && !step.isCommand() }
	return slices.DeleteFunc(slices.Clone(s.applied), isGone)
}

// result returns the step's result as expressions see it. A step that has not finished counts as failed.
func (s *loggedStep) result(step *PlannedStep) *stepResult {
	if s.status == "" {
		return &stepResult{status: StatusFailed}
	}
	out := &stepResult{
		status:    s.status,
		tolerated: s.status == StatusFailed,
		reverted:  s.reverted,
		noticed:   s.noticed,
		postponed: s.postponed,
	}
	if s.status.hasSucceeded() && step.spec.Outputs != nil {
		out.outputs = step.secrets.JoinOutputs(s.outputs) // Outputs that the log lacks stay unknown; they must not look like zero values.
	}
	return out
}
