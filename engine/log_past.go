package engine

import (
	"maps"
	"slices"
	"strings"
	"time"

	"certbook/schema/display"
)

// Past is what the attempts of an operation have done: a run, and the runs that resumed it. Add
// builds it from the events in their logs, starting with the oldest run. It only has facts;
// [Plan.Remaining] and [Plan.Undoing] say what follows from them.
type Past struct {
	Done  map[string][]string // by play: hosts that it changed and finished; on other hosts it can run again
	Ended map[string][]string // by play: hosts on which every step has finished, but something in finally failed

	// What no log can tell, and the user has decided. Steps are named HOST/STEP.
	Again   []string // these run again
	Settled []string // these count as done; in a rollback, as undone

	records map[string]map[string]*record // by host and step
	intents map[[2]string]string          // by play and host: the run and step that first started to change it
	due     map[string]time.Time          // by host
	clock   int                           // the number of the last event
	closed  map[[2]string]int             // by play and host: that of its last end, unless a step was cut off
	started int                           // that of the last attempt's first event
}

// record is what the logs say about a step on a host.
type record struct {
	play, action, on string

	status    Status // "" if it has not finished; StatusFailed only with on_error: warn
	failed    bool   // it has failed by itself, not because its run ended
	doubtful  bool   // nobody saw its last Apply end, or its last Revert succeed
	stuck     bool   // it has failed with on_error: warn, and could not be reverted
	reverted  bool
	noticed   bool
	postponed string
	outputs   map[string]any
	digest    string // see Event.Digest
	findings  []Finding
	changes   []Change  // of its last intent
	applied   []Attempt // those that may have changed something and were not reverted, oldest first

	// The numbers of its last events; 0 for none.
	intent int // it began to change something
	ended  int // it got its result
	passed int // a run went past it, perhaps with the result of an earlier one
	undone int // a rollback worked on it
}

// Add processes the next event of a log.
func (p *Past) Add(e Event) {
	if p.records == nil {
		p.Done, p.Ended = map[string][]string{}, map[string][]string{}
		p.closed = map[[2]string]int{}
		p.records, p.intents, p.due = map[string]map[string]*record{}, map[[2]string]string{}, map[string]time.Time{}
	}
	display.Learn(e.Phrases)
	p.clock++
	if !e.Due.IsZero() {
		p.due[e.Host] = e.Due
	}
	switch {
	case e.Kind == RunStarted:
		p.started = p.clock
	case e.Kind == HostFinished:
		p.finish(e)
	case e.Step != "":
		p.step(p.record(e), e)
	}
}

// AddRollback processes the next event in the log of a run that rolls the operation back.
func (p *Past) AddRollback(e Event) {
	if e.Kind == RunStarted {
		p.Add(e)
	}
	if r := p.records[e.Host][e.Undoes]; r != nil {
		kind := map[Kind]Kind{StepIntent: StepReverting, StepChanged: StepReverted, StepOK: StepReverted}[e.Kind]
		if kind != "" {
			p.Add(Event{Kind: kind, Host: e.Host, Play: r.play, Step: e.Undoes})
		}
	}
	if play, step, ok := strings.Cut(e.Closes, "/"); ok {
		e.Play, e.Step, e.Void = play, step, true // what closes a play is not undone
		p.Add(e)
	}
}

// Restored records that a rollback has begun to restore the files of a host, or has completed
// that: those that an attempt and all later ones have replaced.
func (p *Past) Restored(host, since string, complete bool) {
	p.clock++
	for _, r := range p.records[host] {
		for i, a := range r.applied {
			if a.Run >= since {
				r.applied[i].restored, r.undone = complete || a.restored, p.clock
				p.unfinish(r.play, host)
			}
		}
	}
}

// record returns the record of an event's step.
func (p *Past) record(e Event) *record {
	if p.records[e.Host] == nil {
		p.records[e.Host] = map[string]*record{}
	}
	r := p.records[e.Host][e.Step]
	if r == nil || r.play != e.Play { // the plays that repair runs use the same ids
		r = &record{play: e.Play, action: e.Action, on: e.On}
		p.records[e.Host][e.Step] = r
	}
	return r
}

// step processes an event of a step.
func (p *Past) step(r *record, e Event) {
	switch e.Kind {
	case StepOK, StepChanged, StepSkipped, StepFailed:
		if r.passed = p.clock; !e.Stands {
			p.end(r, e)
		}
	case StepReverting, StepReverted, RevertFailed:
		p.revert(r, e)
	case StepIntent, StepRetry, CommandRun, FileWritten:
		switch {
		case e.Stands:
		case r.passed <= p.started:
			p.work(r, e)
		case r.status != StatusFailed: // after its end only a rollback works on a step; older logs do not announce that
			r.undone = p.clock
		}
	}
}

// work processes an event of a step that is running.
func (p *Past) work(r *record, e Event) {
	switch last := len(r.applied) - 1; e.Kind {
	case StepIntent:
		if at := [2]string{e.Play, e.Host}; p.intents[at] == "" {
			p.intents[at] = e.Run + "/" + e.Step
		}
		if r.intent <= p.started || last < 0 {
			r.applied = append(r.applied, Attempt{Workspace: Workspace{Run: e.Run, On: e.On}, Changes: e.Changes, Replaced: map[string]string{}})
		}
		r.status, r.failed, r.stuck, r.doubtful, r.changes, r.intent = "", false, false, true, e.Changes, p.clock
	case StepRetry:
		r.doubtful = r.doubtful && (e.CutOff || r.intent <= p.started)
	case FileWritten:
		if last >= 0 && e.Before != "" && r.applied[last].Replaced[e.Path] == "" {
			r.applied[last].Replaced[e.Path] = e.Before
		}
		if last >= 0 && e.After == Withheld { // whoever removes it must not log its hash either
			r.applied[last].Replaced[e.Path] = Withheld
		}
	}
}

// end processes the last event of a step.
func (p *Past) end(r *record, e Event) {
	applies := r.intent > p.started
	if at := [2]string{e.Play, e.Host}; e.Void && p.intents[at] == e.Run+"/"+e.Step {
		delete(p.intents, at)
	}
	switch {
	case e.Void && e.Kind == StepChanged: // it is harmless
		r.applied = nil
	case e.Void && applies && len(r.applied) > 0:
		r.applied = r.applied[:len(r.applied)-1]
	case applies && len(r.applied) > 0:
		r.applied[len(r.applied)-1].Verified = e.Kind == StepChanged
	}
	r.doubtful = r.doubtful && e.Kind == StepFailed && (e.CutOff || !applies)
	r.ended, r.failed, r.reverted = p.clock, false, false
	changed := slices.ContainsFunc(r.applied, func(a Attempt) bool { return !a.restored })
	if e.Kind == StepSkipped && changed { // in older logs: by the run before
		r.status = StatusChanged
		return
	}
	r.outputs, r.digest, r.findings, r.noticed, r.postponed = e.Outputs, e.Digest, e.Findings, e.Noticed, ""
	switch {
	case e.Kind == StepSkipped:
		r.status = StatusSkipped
	case e.Tolerated:
		r.status = StatusFailed
	case e.Kind == StepFailed:
		r.status, r.failed = "", !e.CutOff
	case e.Kind == StepChanged, changed:
		r.status = StatusChanged
	default:
		r.status = StatusOK
		if reason, ok := strings.CutPrefix(e.Message, notNow); ok {
			r.postponed = reason
		}
	}
}

// revert processes an event about the rollback of a step.
func (p *Past) revert(r *record, e Event) {
	r.passed, r.stuck = p.clock, e.Tolerated && e.Kind == RevertFailed && !e.CutOff
	r.doubtful = e.Kind != StepReverted && !r.stuck
	r.findings = slices.Concat(r.findings, e.Findings)
	if e.Kind == StepReverted {
		r.applied, r.reverted = nil, true
	}
	if !e.Tolerated { // otherwise only this step, not the play
		r.undone = p.clock
		p.unfinish(r.play, e.Host)
	}
}

// finish processes the end of a play on a host.
func (p *Past) finish(e Event) {
	p.unfinish(e.Play, e.Host)
	records := slices.DeleteFunc(slices.Collect(maps.Values(p.records[e.Host])), func(r *record) bool { return r.play != e.Play })
	if !slices.ContainsFunc(records, func(r *record) bool { return r.status == "" && !r.failed }) {
		p.closed[[2]string{e.Play, e.Host}] = p.clock
	}
	switch {
	case p.intents[[2]string{e.Play, e.Host}] == "" || !e.Ended:
	case e.Outcome == OutcomeOK:
		p.Done[e.Play] = append(p.Done[e.Play], e.Host)
	case !slices.ContainsFunc(records, func(r *record) bool { return r.undone > r.ended }):
		p.Ended[e.Play] = append(p.Ended[e.Play], e.Host)
	}
}

func (p *Past) unfinish(play, host string) {
	for _, hosts := range []map[string][]string{p.Done, p.Ended} {
		if i := slices.Index(hosts[play], host); i >= 0 {
			hosts[play] = slices.Delete(hosts[play], i, i+1)
		}
	}
}

// Unfinished returns the hosts on which a play has changed something and has not
// finished.
func (p *Past) Unfinished() []string {
	hosts := map[string]bool{}
	for at := range p.intents {
		if play, host := at[0], at[1]; !slices.Contains(p.Done[play], host) {
			hosts[host] = true
		}
	}
	return slices.Sorted(maps.Keys(hosts))
}

// Applied is a step that may have changed something, and was not reverted.
type Applied struct {
	Host, Step string
	Action, On string
	Attempts   []Attempt // oldest first
}

// String returns HOST/STEP (ACTION), or HOST/STEP (ACTION on MACHINE).
func (a Applied) String() string {
	return a.Host + "/" + a.Step + " (" + a.Action + (&PlannedStep{On: a.On}).place() + ")"
}

// Applied returns these steps, sorted by host, and there in the order in which they ran.
func (p *Past) Applied() []Applied { return p.applied(false) }

// applied is Applied. With unclosed it also has the harmless steps of plays that were cut off, for
// which finally may have had something to do.
func (p *Past) applied(unclosed bool) []Applied {
	var list []Applied
	for _, host := range slices.Sorted(maps.Keys(p.records)) {
		records := p.records[host]
		for _, id := range slices.SortedFunc(maps.Keys(records), func(a, b string) int { return records[a].intent - records[b].intent }) {
			if r := records[id]; len(r.applied) > 0 || unclosed && !r.reverted && r.intent > p.closed[[2]string{r.play, host}] {
				list = append(list, Applied{host, id, r.action, r.on, slices.Clone(r.applied)})
			}
		}
	}
	return list
}

// result returns the step's result as expressions see it. One that has not finished has failed.
func (r *record) result(step *PlannedStep) *stepResult {
	if r.status == "" {
		return &stepResult{status: StatusFailed}
	}
	out := &stepResult{status: r.status, tolerated: r.status == StatusFailed, reverted: r.reverted, noticed: r.noticed, postponed: r.postponed}
	if (r.status == StatusOK || r.status == StatusChanged) && step.spec.Outputs != nil {
		out.outputs = r.outputs // even if the log has none: they are unknown, not zero
	}
	return out
}
