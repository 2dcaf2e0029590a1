package engine

import (
	"fmt"
	"maps"
	"slices"

	"certbook/engine/internal/resume"
	"certbook/schema"
)

// 'certbook rollback' runs the playbook rollback, which restores files and restarts the programs of
// Kubernetes. This file adds to its plan what only the documents of the operation know, such as the undo of
// a command. rollback_subcommand_steps.go runs those steps, and rollback_subcommand_remains.go names what is left.

// Undo is an operation to roll back.
type Undo struct {
	Past Past

	// Plan is compiled from the operation's documents. Only they say which programs run; the log says
	// which of their steps did. If it is nil, Missing says why.
	Plan    *Plan
	Missing error

	Files     string             // the step of the rollback that restores files
	Processes string             // the step after which Followers are applied again
	Covers    func(Applied) bool // reports whether the rollback's own steps are enough for a step
	Force     bool               // see [Attempt].Force
}

// originalStep is the step of the operation that a step of its rollback stands for.
type originalStep struct {
	play     *PlannedPlay
	step     *PlannedStep
	attempts []Attempt // what has to be undone; nil if the step is in finally, and has yet to run
	guards   []Attempt // the steps whose files are watched during the undo, see [Spec.Watch]

	restoresFiles string // the action with which the rollback does that
}

// isUndo reports whether the step of the rollback undoes the original. It is false for nil.
func (o *originalStep) isUndo() bool { return o != nil && o.attempts != nil }

// isOwedFinally reports whether the step of the rollback runs the original, which the operation has missed
// in finally. It is false for nil.
func (o *originalStep) isOwedFinally() bool { return o != nil && o.attempts == nil }

// on returns the original step on a host of the undone run, where its expressions have the values that they had then.
func (o *originalStep) on(undoneRun *execution, host string) *stepRun {
	return undoneRun.newStepRun(o.play, o.step, undoneRun.hosts[host])
}

// stepToUndo is a step of the operation that the playbook rollback does not undo by itself.
type stepToUndo struct {
	Applied
	undoneBy string // the step of the rollback that undoes it; "" if there is none
	whyNot   error  // why there is none; nil if the step simply has no undo
}

// Undoing returns the plan of a rollback with the steps that only the operation's documents know.
// On each host, they run in this order:
//
//  1. the undo of each command from the first step that changed a file on, the last one first;
//  2. the step [Undo].Files, which restores all files at once;
//  3. the undo of each earlier command, the last one first;
//  4. the steps up to [Undo].Processes, and then each [Follower] again, the first one first;
//  5. the rest of the playbook, and finally of the plays that the operation has left open.
//
// After all hosts, a last play undoes the steps with once. If several hosts have written one object, it also undoes all
// changes of objects. It fails on hosts where something is left, and names it.
func (p *Plan) Undoing(u Undo) *Plan {
	out := *p
	out.Plays = slices.Clone(p.Plays)
	out.toUndo = map[string][]stepToUndo{}
	out.past.unusedAnswers = slices.Clone(u.Past.Settled)
	at := slices.IndexFunc(p.Plays, func(play PlannedPlay) bool { return play.index(u.Files) >= 0 })
	if u.Plan != nil {
		out.nameLostCleanups(u.Plan, &u.Past, p.HostNames())
	}
	if at < 0 {
		out.closeOpenPlays(u)
		return &out
	}
	play := &out.Plays[at]
	b := undoBuilder{Undo: u, plan: &out, hosts: play.Hosts(), originals: map[resume.StepKey]originalStep{}}
	if u.Plan != nil {
		b.loadUndoneRun()
	}
	files := play.index(u.Files)
	b.restoresFiles = play.Steps[files].Action
	b.addUndoSteps()
	out.addToLookAhead(b.restoresFiles, at, b.conflictChecks())

	afterProcesses := max(files, play.index(u.Processes)) + 1
	last := b.lastPlay(play, play.Steps[files].Action)
	play.Steps = slices.Concat(
		play.Steps[:files],
		b.beforeFiles,
		play.Steps[files:files+1],
		b.afterFiles,
		play.Steps[files+1:afterProcesses],
		b.followers,
		play.Steps[afterProcesses:],
	)
	play.Finally = slices.Concat(play.Finally, b.finally)
	if len(out.toUndo) > 0 {
		out.Plays = append(out.Plays, last)
	}
	return &out
}

// undoBuilder collects the steps that Undoing adds.
type undoBuilder struct {
	Undo
	plan  *Plan    // of the rollback
	hosts []string // of the rollback

	restoresFiles string // the action of the step Undo.Files

	undoneRun *execution // evaluates the expressions of the operation
	originals map[resume.StepKey]originalStep
	guards    map[string][]Attempt // by host: the attempts that have saved files, oldest first

	// The new steps, by their place in the rollback.
	beforeFiles, afterFiles, followers, finally []PlannedStep
	afterAllHosts                               []pendingUndo

	reverts          []pendingUndo // all that revert a step, wherever they are
	hasSharedObjects bool
}

// originalOf returns the step of the operation that has applied something. Its step is nil if the documents are missing.
func (b *undoBuilder) originalOf(a Applied) originalStep {
	return b.originals[resume.StepKey{Host: a.Host, Step: a.Step}]
}

// loadUndoneRun gives the plan of the operation the results from its logs, so that the arguments of its steps
// have the values that they had then.
func (b *undoBuilder) loadUndoneRun() {
	undone := *b.Plan
	undone.Run.Plan = b.plan.Run.Plan
	undone.past = earlierAttempts{results: resultsByHost{}, ranOn: map[string]string{}}
	for i := range undone.Plays {
		play := &undone.Plays[i]
		for _, host := range play.Hosts() {
			b.loadResults(&undone.past, play, host)
			b.addOwedFinally(play, host)
		}
	}
	b.plan.undonePlan = &undone
	b.adoptSecrets(&undone)
	b.undoneRun = newExecution(&Runner{}, &undone)
}

// loadResults stores the results that the steps of a play have on a host.
func (b *undoBuilder) loadResults(to *earlierAttempts, play *PlannedPlay, host string) {
	for _, step := range stepsOn(host, play.Steps, play.Finally) {
		b.originals[resume.StepKey{Host: host, Step: step.ID}] = originalStep{play: play, step: step}
		logged := b.Past.stepOf(play, step, host)
		if logged.cutOff() && logged.IntentAt == 0 { // The step has done nothing.
			continue
		}
		result := logged.result(step)
		to.results.set(host, step.ID, result)
		onlyRanHere := result.reverted && to.ranOn[step.ID] == ""
		if step.Once && (result.countsOnce() || onlyRanHere) {
			to.ranOn[step.ID] = host
		}
	}
}

// addOwedFinally adds the steps in finally that the operation has missed in a play on a host.
func (b *undoBuilder) addOwedFinally(play *PlannedPlay, host string) {
	progress := b.Past.progress(play, host)
	if progress.Done() || !slices.Contains(b.hosts, host) {
		return
	}
	for i, original := range stepsOn(host, play.Finally) {
		if original.Off == "" && progress.Owes(progress.Finally[i]) {
			step := *original
			step.ID = "finally " + original.ID
			step.original = &originalStep{play: play, step: original}
			b.finally = append(b.finally, step.onlyOn(host))
		}
	}
}

// adoptSecrets makes the rollback treat the secrets of the operation as its own.
func (b *undoBuilder) adoptSecrets(undone *Plan) {
	b.plan.secrets = b.plan.secrets.Clone()
	b.plan.secrets.AddAll(undone.secrets)
	b.plan.Hosts = maps.Clone(b.plan.Hosts)
	for name, h := range b.plan.Hosts {
		h.GetsSecret = h.GetsSecret || undone.Hosts[name].GetsSecret
		b.plan.Hosts[name] = h
	}
}

// addUndoSteps goes through what the operation has applied, the last step first.
func (b *undoBuilder) addUndoSteps() {
	applied := b.Past.Applied()
	if b.Plan == nil { // Without the documents finally cannot run, so the user must learn what it was for.
		applied = b.Past.appliedOrUnclosed()
	}
	b.guards = map[string][]Attempt{}
	for _, a := range applied {
		b.guards[a.Host] = append(b.guards[a.Host], b.originalOf(a).step.guards(a.Attempts)...)
	}
	b.hasSharedObjects = b.sharesObjects(applied)
	for i, a := range slices.Backward(applied) {
		if !slices.Contains(b.hosts, a.Host) || b.Covers(a) {
			continue
		}
		if slices.Contains(b.Past.Settled, a.Host+"/"+a.Step) {
			b.addUndoneByHand(a)
			continue
		}
		wroteFilesHere := func(earlier Applied) bool { return earlier.Host == a.Host && earlier.replacedFiles() }
		b.addUndoStep(a, slices.ContainsFunc(applied[:i+1], wroteFilesHere))
	}
}

// replacedFiles reports whether the step has replaced files.
func (a Applied) replacedFiles() bool {
	return slices.ContainsFunc(a.Attempts, func(a Attempt) bool { return len(a.Replaced) > 0 || a.wroteFiles })
}

// addUndoneByHand adds a step that only logs what the user has said with --done.
func (b *undoBuilder) addUndoneByHand(a Applied) {
	isUsed := func(answer string) bool { return answer == a.Host+"/"+a.Step }
	b.plan.past.unusedAnswers = slices.DeleteFunc(b.plan.past.unusedAnswers, isUsed)
	step := ownStep("undo "+a.Step, a.Action, func(*stepRun) Action {
		return &undoAction{change: Change{Subject: a.Step, To: "undone by hand"}, done: true}
	})
	step.original = &originalStep{step: &PlannedStep{ID: a.Step}, attempts: []Attempt{}}
	b.beforeFiles = append(b.beforeFiles, step.onlyOn(a.Host))
}

// addUndoStep adds the step that undoes another, or notes that there is none.
func (b *undoBuilder) addUndoStep(a Applied, ranAfterFirstFile bool) {
	original := b.originalOf(a)
	original.attempts = a.Attempts
	for i := range original.attempts {
		original.attempts[i].Force = b.Force
	}
	original.restoresFiles = b.restoresFiles
	how, whyNot := b.how(a, original)
	if how == NothingToRevert {
		return
	}
	entry := stepToUndo{Applied: a, whyNot: whyNot}
	if how != NotReverted {
		step := newUndoStep(&original, how).onlyOn(a.Host)
		entry.undoneBy = step.ID
		undo := pendingUndo{host: a.Host, step: step, original: original}
		if how == Reverted {
			b.reverts = append(b.reverts, undo)
		}
		switch {
		case how == Reapplied:
			b.followers = slices.Insert(b.followers, 0, step)
		case len(b.hostsRelyingOn(a, original)) > 0, b.hasSharedObjects && original.step.spec.ChangesObjects:
			b.afterAllHosts = append(b.afterAllHosts, undo)
		case ranAfterFirstFile:
			original.guards = b.guards[a.Host]
			b.beforeFiles = append(b.beforeFiles, step)
		default:
			b.afterFiles = append(b.afterFiles, step)
		}
	}
	b.plan.toUndo[a.Host] = slices.Insert(b.plan.toUndo[a.Host], 0, entry)
}

// newUndoStep returns the step that reverts a step of the operation, or applies it again. It has no
// condition, and its failure does not keep the other steps from being undone.
func newUndoStep(original *originalStep, how Rollback) PlannedStep {
	step := *original.step
	step.ID = "undo " + original.step.ID
	step.Name = ""
	step.original = original
	step.Once = false
	step.Warns = true
	step.Timeout = max(step.Timeout, rollbackTimeout)
	step.hosts = nil
	step.shared = &boundStep{}
	if how == Reverted {
		step.Retry = schema.Retry{Attempts: 1}
		step.spec = Spec{New: func(Workspace) Action { return &undoAction{} }, Verb: "revert", Object: "step"}
	}
	return step
}

// how returns what the rollback does with a step. With NotReverted, the error says why, if there is a
// reason other than that the step has no undo.
func (b *undoBuilder) how(a Applied, original originalStep) (Rollback, error) {
	if original.step == nil || original.step.Off != "" {
		return NotReverted, b.Missing
	}
	if original.step.bound(a.Host).effect != Changes {
		return NothingToRevert, nil
	}
	for _, host := range b.hostsRelyingOn(a, original) {
		if !slices.Contains(b.hosts, host) {
			return NotReverted, fmt.Errorf("it ran once for all hosts, and %s is not rolled back", host)
		}
	}
	action, err := original.on(b.undoneRun, a.Host).earlierAction(a.Attempts)
	if err != nil {
		return NotReverted, b.undoneRun.secrets.CleanError(err)
	}
	if _, follows := action.(Follower); follows { // If it has also replaced files, the rollback restores these first.
		return Reapplied, nil
	}
	return original.step.spec.rollback(action), nil
}

// hostsRelyingOn returns the other hosts whose changes may rely on a step with once.
func (b *undoBuilder) hostsRelyingOn(a Applied, original originalStep) []string {
	if !original.step.Once {
		return nil
	}
	var hosts []string
	for _, host := range original.play.Hosts() {
		if host != a.Host && b.Past.progress(original.play, host).HasChanges() {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// lastPlay returns the play that follows the rollback of all hosts. action is what the log calls its last step.
func (b *undoBuilder) lastPlay(rollback *PlannedPlay, action string) PlannedPlay {
	checkRemains := ownStep("remains", action, func(s *stepRun) Action { return remainsAction{s} })
	lastChangeFirst(b.afterAllHosts)
	var steps []PlannedStep
	for _, undo := range b.afterAllHosts {
		steps = append(steps, undo.step)
	}
	return PlannedPlay{
		Name:        "left",
		Group:       rollback.Group,
		Batches:     [][]string{slices.Sorted(maps.Keys(b.plan.toUndo))},
		OnFailure:   "continue",
		Steps:       append(steps, checkRemains),
		maxFailures: len(b.hosts),
		vars:        rollback.vars,
	}
}

// index returns the position of a step in the play, or -1.
func (p PlannedPlay) index(step string) int {
	return slices.IndexFunc(p.Steps, func(s PlannedStep) bool { return s.ID == step })
}

// onlyOn returns a step of a play that stands for this one on one host, and for nothing on the others.
func (s PlannedStep) onlyOn(host string) PlannedStep {
	s.documentID = s.ID
	s.readBy = ""
	outer := s
	outer.items = map[string][]*PlannedStep{host: {&s}}
	return outer
}
