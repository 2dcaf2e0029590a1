package engine

import (
	"cmp"
	"slices"
	"time"
)

// timeline is what has happened on a host, in order. Reports need the order to tell whether what a step has
// seen is still true: a later change or a rollback may have outdated it.
type timeline struct {
	results      []*loggedResult
	latest       map[playStep]*loggedResult
	changes      []*loggedChange
	observations []*observation
	undoneSpans  undoneSpans

	// byStep has the same entries by the ID of their step, so that an event costs no more in a long playbook.
	byStep map[string]*stepEntries

	actions    []string // those that have succeeded or announced a change, each once
	wroteFiles bool
	failedUndo []string // see HostReport

	// These describe the step that is running.
	stepStarted time.Time
	stepIntent  []Change
	changing    string // its ID, once it has announced a change
}

// stepEntries are the entries of a timeline that belong to one step.
type stepEntries struct {
	results      []*loggedResult
	changes      []*loggedChange
	observations []*observation
}

// entriesOf returns the entries of a step, which it creates if necessary.
func (t *timeline) entriesOf(step string) *stepEntries {
	if t.byStep == nil {
		t.byStep = map[string]*stepEntries{}
	}
	if t.byStep[step] == nil {
		t.byStep[step] = &stepEntries{}
	}
	return t.byStep[step]
}

// playStep identifies a step in a play.
type playStep struct{ play, step string }

// loggedResult is one line of a host's report.
type loggedResult struct {
	StepReport
	run      string
	at       int
	evidence bool // The step's outputs describe the host, see Spec.Logged.
	replaced bool // The report shows the result of a later attempt instead.
}

// loggedChange is a change that a step has announced.
type loggedChange struct {
	runStep
	action   string
	intent   []Change
	done     []Change
	warnings []string // They say how the new files may differ from the old ones.
	outdates bool     // see Spec.Outdates
	at       int
	undone   bool // A rollback of the change has succeeded.
}

// observation is what a step has found. It is kept even if a later attempt repeats the step, but may lose its findings.
type observation struct {
	playStep
	run       string
	action    string
	spec      Spec
	at        int
	status    Status
	tolerated bool
	findings  []Finding
	due       time.Time
}

// statusAfter has the kinds of events that end a step, with the status that they give it.
var statusAfter = map[Kind]Status{
	StepOK:      StatusOK,
	StepChanged: StatusChanged,
	StepSkipped: StatusSkipped,
	StepFailed:  StatusFailed,
	StepPlanned: StatusPlanned,
	StepPending: StatusPending,
}

// addToTimeline folds an event of a step into the timeline of its host.
func (h *loggedHost) addToTimeline(e Event, spec Spec, now int) {
	if spec.New == nil { // The action is a plug-in, or belongs to another version.
		spec.New = func(Workspace) Action { return nil }
	}
	hasRun := e.Kind == StepIntent || e.Kind == StepOK
	if hasRun && !slices.Contains(h.actions, e.Action) {
		h.actions = append(h.actions, e.Action)
	}
	switch e.Kind {
	case StepStarted:
		h.stepStarted = e.Time
		h.stepIntent = nil
	case StepIntent:
		h.stepIntent = e.Changes
		h.changing = e.Step
		h.outcome = OutcomeStopped // This holds until the play ends on the host.
		h.play(e.Play).open = true
		h.addChange(&loggedChange{
			runStep: runStep{e.Run, e.Step}, action: e.Action, intent: e.Changes, warnings: e.Warnings, outdates: spec.Outdates, at: now,
		})
	case FileWritten:
		h.wroteFiles = true
	case StepReverting, StepReverted:
		h.addRevert(e, now)
	case RevertFailed:
		h.addRevert(e, now)
		h.observe(e, spec, now)
	case StepOK, StepChanged, StepSkipped, StepFailed, StepPlanned, StepPending:
		h.closeChange(e, now)
		if (h.listed || h.isLeftOut) && h.addResult(e, spec, now) {
			h.dropObsoleteFindings(e)
			h.observe(e, spec, now)
		}
	}
}

func (t *timeline) addChange(change *loggedChange) {
	own := t.entriesOf(change.step)
	own.changes = append(own.changes, change)
	t.changes = append(t.changes, change)
}

// dropChanges forgets the changes that a step has announced in one attempt.
func (t *timeline) dropChanges(of runStep) {
	isDropped := func(c *loggedChange) bool { return c.runStep == of }
	own := t.entriesOf(of.step)
	for _, change := range own.changes {
		if isDropped(change) {
			i, _ := slices.BinarySearchFunc(t.changes, change.at, func(c *loggedChange, at int) int { return c.at - at })
			t.changes = slices.Delete(t.changes, i, i+1)
		}
	}
	own.changes = slices.DeleteFunc(own.changes, isDropped)
}

func (t *timeline) observe(e Event, spec Spec, now int) {
	seen := &observation{
		playStep: playStep{e.Play, e.Step}, run: e.Run,
		action: e.Action, spec: spec, at: now, status: statusAfter[e.Kind], tolerated: e.Tolerated, findings: e.Findings, due: e.Due,
	}
	own := t.entriesOf(e.Step)
	own.observations = append(own.observations, seen)
	t.observations = append(t.observations, seen)
}

// addRecheck replaces what a step has reported. Its outputs stay, because later steps have acted on them. New
// evidence is added as another result of the step.
func (t *timeline) addRecheck(e Event, spec Spec, now int) {
	own := t.entriesOf(e.Step)
	for _, seen := range own.observations {
		seen.findings = e.Findings
	}
	for _, result := range own.results {
		result.Warnings = e.Warnings
	}
	first := t.latest[playStep{e.Play, e.Step}]
	if first == nil || len(e.Outputs) == 0 {
		return
	}
	for _, seen := range own.observations {
		seen.due = e.Due
	}
	again := &loggedResult{StepReport: first.StepReport, run: e.Run, at: now, evidence: true}
	again.Outputs, again.logged = loggedOutputs(e.Outputs, spec.Outputs), e.Outputs
	again.Started, again.Duration, again.Done = e.Time, 0, nil
	own.results = append(own.results, again)
	t.results = append(t.results, again)
}

// dropObsoleteFindings forgets what earlier attempts have found with a step that has now succeeded. What they have found
// about a change that is still in place remains true, although the step has no reason to say it again.
func (t *timeline) dropObsoleteFindings(e Event) {
	if e.Kind != StepOK && e.Kind != StepChanged {
		return
	}
	for _, earlier := range t.entriesOf(e.Step).observations {
		isRepeated := earlier.play == e.Play && earlier.run != e.Run
		changeIsInPlace := earlier.status == StatusChanged && !t.rolledBack(earlier.at)
		if isRepeated && !changeIsInPlace {
			earlier.findings = nil
		}
	}
}

// addRevert marks the changes and the results of a step that is rolled back.
func (t *timeline) addRevert(e Event, now int) {
	t.failedUndo = slices.DeleteFunc(t.failedUndo, func(step string) bool { return step == e.Step })
	if e.Kind == RevertFailed && !e.Kept {
		t.failedUndo = append(t.failedUndo, e.Step)
	}
	own := t.entriesOf(e.Step)
	for _, change := range own.changes {
		if !change.undone {
			t.undoneSpans.add(change.at, now)
			change.undone = e.Kind == StepReverted
			change.done = stillInPlace(change.done, change.intent, e.Changes)
		}
	}
	for _, result := range own.results {
		result.Warnings = withNew(result.Warnings, e.Warnings)
		result.dropUndone(e.Changes)
	}
	if e.Kind != StepReverted || e.Tolerated { // A step with on_error: warn is still shown as failed.
		return
	}
	for _, result := range own.results {
		result.Status = StatusReverted
		result.Tolerated = false
	}
}

// closeChange records how the change of a step that ends has turned out.
func (t *timeline) closeChange(e Event, now int) {
	t.changing = ""
	step := runStep{e.Run, e.Step}
	last := len(t.changes) - 1
	switch {
	case e.Void:
		t.dropChanges(step)
	case e.Kind != StepChanged, len(e.Done) == 0:
	case last >= 0 && t.changes[last].runStep == step:
		t.changes[last].done = e.Done
	default: // A verified change counts even if the events lack its announcement.
		t.addChange(&loggedChange{runStep: step, action: e.Action, done: e.Done, at: now})
	}
}

// addResult records how a step has ended, and reports whether that is news. The result replaces that of an
// earlier attempt, except that no change and no evidence is lost.
func (t *timeline) addResult(e Event, spec Spec, now int) bool {
	if t.latest == nil {
		t.latest = map[playStep]*loggedResult{}
	}
	key := playStep{e.Play, e.Step}
	old := t.latest[key]
	result := &loggedResult{StepReport: t.stepReport(e, spec), run: e.Run, at: now, evidence: spec.Logged}
	switch {
	case old == nil, old.staysBeside(e):
	case old.outranksSkip(e):
		return false
	case old.Status == StatusChanged:
		if e.Kind == StepChanged {
			result.Done = mergeChanges(old.Done, result.Done)
			result.Removed = withNew(old.Removed, result.Removed)
			*old = *result
		}
		return true
	default:
		old.replaced = true
	}
	own := t.entriesOf(e.Step)
	own.results = append(own.results, result)
	t.results = append(t.results, result)
	t.latest[key] = result
	return true
}

// staysBeside reports whether the report shows this result as well as the one that a later attempt logs.
func (r *loggedResult) staysBeside(later Event) bool {
	failsAfterChange := r.Status == StatusChanged && later.Kind == StepFailed
	isEvidence := r.evidence && r.Status == StatusOK
	return failsAfterChange || isEvidence && later.Kind != StepSkipped
}

// outranksSkip reports whether a later attempt has skipped the step without adding anything to this result.
func (r *loggedResult) outranksSkip(later Event) bool {
	succeeded := r.Status == StatusChanged || r.Status == StatusOK
	return later.Kind == StepSkipped && (later.Stands || succeeded)
}

// mergeChanges returns the changes of two attempts. Of two with the same subject, it keeps the later one.
func mergeChanges(earlier, later []Change) []Change {
	isRepeated := func(c Change) bool {
		return slices.ContainsFunc(later, func(other Change) bool { return other.Subject == c.Subject })
	}
	return append(slices.DeleteFunc(slices.Clone(earlier), isRepeated), later...)
}

// stepReport returns the report of a step that an event ends.
func (t *timeline) stepReport(e Event, spec Spec) StepReport {
	s := StepReport{
		ID: e.Step, Action: e.Action, On: e.On, Play: e.Play,
		Effect: spec.Effect, Object: spec.Object, Role: spec.Role,
		Status: statusAfter[e.Kind], Reason: cmp.Or(e.Error, e.Message),
		Disabled: e.Disabled, Tolerated: e.Tolerated, Postponed: postponement(e),
		Gate: e.Guards != "" && e.Kind != StepSkipped, guards: guarded(e.Guards), until: e.Until,
		FromOverlay: e.Overlay != "", Name: e.Overlay, Finally: e.Finally,
		Changes: e.Changes, Done: e.Done, Removed: e.Removed, Warnings: e.Warnings, Printed: e.Printed,
		Outputs: loggedOutputs(e.Outputs, spec.Outputs), logged: e.Outputs,
		Started: t.stepStarted, Duration: time.Duration(e.Millis) * time.Millisecond,
	}
	if action := spec.New(Workspace{}); action != nil {
		s.Effect = spec.effect(action)
	}
	for _, change := range t.entriesOf(e.Step).changes { // A check that finds the new files in place no longer knows what was guessed.
		if !change.undone {
			s.Warnings = withNew(s.Warnings, change.warnings)
		}
	}
	switch e.Kind {
	case StepChanged:
		s.Changes = t.stepIntent
		if e.Void { // The step was harmless. The action above cannot know that, because it has no arguments.
			s.Effect = Waits
		}
	case StepOK:
		// An earlier attempt may have made the change without seeing the step end.
		if earlier := t.changeOfEarlierAttempt(e); earlier != nil {
			s.Status = StatusChanged
			s.Changes = earlier.intent
		}
	}
	s.Verb = spec.verbFor(s.Changes...)
	if e.Undoes != "" && quotesUser(e.Action) {
		s.Verb, s.Object = "revert", "step"
	}
	return s
}

// changeOfEarlierAttempt returns what another attempt has changed with an event's step and has not undone, or nil.
func (t *timeline) changeOfEarlierAttempt(e Event) *loggedChange {
	for _, change := range t.entriesOf(e.Step).changes {
		if byEarlierAttempt := change.run != e.Run; byEarlierAttempt && !change.undone {
			return change
		}
	}
	return nil
}

// rolledBack reports whether the state that the host had at a time was rolled back later.
func (t *timeline) rolledBack(at int) bool { return t.undoneSpans.contain(at) }

// outdatedAt returns the time of the last change that outdates evidence and may still be in place, or zero.
func (t *timeline) outdatedAt() int {
	for _, change := range slices.Backward(t.changes) {
		if change.outdates && !change.undone {
			return change.at
		}
	}
	return 0
}

// undoneSpan is the time between a change and its rollback. What steps have seen in that time is no longer true.
type undoneSpan struct{ changedAt, undoneAt int }

// undoneSpans are sorted by their beginnings, and also by their ends.
type undoneSpans []undoneSpan

// add records the latest rollback. Its span replaces those that lie within it, which keeps the list sorted.
func (spans *undoneSpans) add(changedAt, now int) {
	*spans = append(spans.begunBefore(changedAt), undoneSpan{changedAt, now})
}

// contain reports whether a time lies within one of the spans.
func (spans *undoneSpans) contain(at int) bool {
	begun := spans.begunBefore(at)
	return len(begun) > 0 && at < begun[len(begun)-1].undoneAt
}

func (spans *undoneSpans) begunBefore(at int) undoneSpans {
	count, _ := slices.BinarySearchFunc(*spans, at, func(s undoneSpan, at int) int { return s.changedAt - at })
	return (*spans)[:count]
}
