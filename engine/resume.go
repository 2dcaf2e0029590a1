package engine

import (
	"maps"
	"slices"
	"time"

	"certbook/engine/language"
	"certbook/schema/display"
)

// verdict says what a resumed run does with a step on a host.
type verdict int

const (
	fresh    verdict = iota // it runs as in a new run
	stands                  // it does not run, and its result stands
	askAgain                // it runs, and may fail, but expressions see its first result
	repeat                  // it runs; that its condition was true stands
	settled                 // it does not run: the user says that it is done
)

// precedent is what earlier attempts mean for a step on a host.
type precedent struct {
	verdict  verdict
	applied  []Attempt // what a rollback has to revert
	stuck    bool      // that was tried, and is not tried again
	digest   string
	findings []Finding
}

// progress is what they mean for a play on a host.
type progress struct {
	changed    bool // something was changed and not reverted
	open       bool // finally has to run
	revertible bool // a failure may still roll it back
}

// past is the form of Past that a plan uses.
type past struct {
	finished []string                          // hosts that have finished some play; the run may have left them locked
	steps    map[[2]string]precedent           // by host and step
	plays    map[[2]string]progress            // by play and host
	results  map[string]map[string]*stepResult // by host and step: what expressions see until the step runs
	excluded map[string]map[string]*stepResult // the same for hosts that --limit excludes
	ranOn    map[string]string                 // by step that runs once: its host
	findings map[string][]actionFinding        // of steps that no longer appear, by host
	due      map[string]time.Time              // by host
	doubtful []trace                           // commands that may or may not have had their effect
	unknown  []string                          // what the user has decided about steps that need no such decision
}

// Remaining returns the plan that continues an operation; see "Resuming a run" in the
// documentation of the package.
func (p *Plan) Remaining(before Past) *Plan {
	out := *p
	if before.Done == nil {
		return &out
	}
	out.Plays = slices.Clone(p.Plays)
	out.past = past{
		steps: map[[2]string]precedent{}, plays: map[[2]string]progress{}, ranOn: map[string]string{}, findings: map[string][]actionFinding{},
		results: map[string]map[string]*stepResult{}, excluded: map[string]map[string]*stepResult{},
		due: maps.Clone(before.due), unknown: slices.Concat(before.Again, before.Settled),
	}
	j := judge{Past: &before, out: &out.past, reads: p.readOutputs(), actedIn: map[string]int{}, courses: map[string][]*course{}}
	for i := range out.Plays {
		j.follow(&out.Plays[i])
	}
	for _, host := range slices.Sorted(maps.Keys(j.courses)) {
		j.host(host)
	}
	return &out
}

// judge finds the verdicts.
type judge struct {
	*Past
	out     *past
	reads   outputReads
	courses map[string][]*course // by host, in the order of the plays
	actedIn map[string]int       // the same as acted, by play
	acted   int                  // the last event with which the operation has acted on any host
}

// follow finds out how far a play has come on its hosts.
func (j *judge) follow(play *PlannedPlay) {
	play.all = play.Batches
	for _, batch := range play.Batches {
		var courses []*course
		for _, host := range batch {
			courses = append(courses, j.course(play, host))
		}
		together := play.OnFailure == "rollback" && slices.ContainsFunc(courses, (*course).halfway) // its failure would revert the others
		for _, c := range courses {
			c.ended, c.done = c.ended && !together, c.done && !together
			j.courses[c.host] = append(j.courses[c.host], c)
			for _, t := range c.steps {
				if c.acted(t) {
					j.acted, j.actedIn[play.Name] = max(j.acted, t.intent), max(j.actedIn[play.Name], t.intent)
				}
			}
		}
	}
	for _, host := range play.excluded {
		for _, step := range stepsOn(host, play.Steps) {
			if r := j.records[host][step.ID]; r != nil && r.status != "" {
				setResult(j.out.excluded, host, step.ID, r.result(step))
			}
		}
	}
}

func setResult(results map[string]map[string]*stepResult, host, step string, r *stepResult) {
	if results[host] == nil {
		results[host] = map[string]*stepResult{}
	}
	results[host][step] = r
}

// host judges the steps of a host, the last one first: all that comes before a step that has
// acted is decided. So is a play that has had nothing to do there, once it has acted on a later host.
func (j *judge) host(host string) {
	decided, builtOn := false, false
	for _, c := range slices.Backward(j.courses[host]) {
		overtaken := c.passed > 0 && c.passed < j.actedIn[c.play.Name]
		decided = decided || overtaken || c.ended && slices.ContainsFunc(c.finally, c.acted)
		c.ended = c.ended && (decided || c.done || slices.ContainsFunc(c.steps, c.acted))
		for _, t := range c.finally {
			j.step(c, t, c.ended && !t.stale)
		}
		for _, t := range slices.Backward(c.steps) {
			decided = decided || c.acted(t)
			shared := (t.Once || t.On != "") && t.asks() && t.status == StatusOK && t.ended < j.acted && !c.failed() // other hosts may have changed what it saw
			j.step(c, t, decided || c.ended || shared)
		}
		j.out.plays[[2]string{c.play.Name, host}] = progress{changed: c.changed(), open: c.open && !c.done, revertible: !c.ended && !builtOn}
		builtOn = builtOn || c.changed()
		if c.ended {
			j.skip(c)
		}
	}
}

// step judges a step.
func (j *judge) step(c *course, t trace, decided bool) {
	p := precedent{applied: t.applied, stuck: t.stuck, digest: t.digest, findings: t.findings}
	if decided {
		p.verdict = j.verdict(c, t)
	}
	again, done := slices.Contains(j.Again, t.name), slices.Contains(j.Settled, t.name)
	switch {
	case again == done || t.intent == 0 && (t.status == "" || t.status == StatusSkipped):
		again, done = false, false
	case p.verdict == fresh: // it runs anyway
		done = done && t.doubtful
	case again:
		p.verdict = repeat
	case t.asks() || t.status == StatusFailed:
		p.verdict = stands
	case t.isCommand():
		p.verdict = settled
	default: // the host's state says whether it is done
		done = false
	}
	if again || done {
		j.out.unknown = slices.DeleteFunc(j.out.unknown, func(name string) bool { return name == t.name })
	} else if t.doubtful && len(t.applied) > 0 && t.bound.repeat == RepeatActs {
		j.out.doubtful = append(j.out.doubtful, t)
	}
	j.out.steps[[2]string{c.host, t.ID}] = p
	if p.verdict == fresh && (!c.open || t.intent == 0) { // otherwise finally may ask for it
		return
	}
	r := t.result(t.PlannedStep)
	setResult(j.out.results, c.host, t.ID, r)
	if t.Once && p.verdict != fresh && (r.countsOnce() || t.status == "" && !t.failed && j.out.ranOn[t.ID] == "") {
		j.out.ranOn[t.ID] = c.host
	}
}

// verdict returns the verdict on a step that is decided.
func (j *judge) verdict(c *course, t trace) verdict {
	switch {
	case t.locks(), t.stale && len(t.applied) == 0, t.status == "" && t.intent == 0:
		return fresh
	case t.status == "":
		return repeat
	case c.ended, t.postponed != "":
		return stands
	case t.spec.Postpones: // to tell the user that it is too late
		return fresh
	case t.stale && (!t.isCommand() || t.bound.repeat == RepeatChecks || c.readsUndone(t)):
		return repeat
	case t.status == StatusSkipped, t.status == StatusFailed:
		return stands
	}
	missing, inFinally := j.reads.missing(t.PlannedStep, t.outputs)
	switch {
	case t.asks() && (missing || !t.Warns):
		return askAgain
	case t.asks():
		return stands
	case c.closed(t), t.bound.effect == Prepares && t.intent == 0, missing && !t.isCommand():
		return repeat
	case missing && len(t.applied) == 0 && !inFinally: // finally needs what the first command has opened
		return askAgain
	}
	return stands
}

// readsUndone reports whether a step has used the result of one that a rollback has worked on since.
func (c *course) readsUndone(t trace) bool {
	return slices.ContainsFunc(c.steps, func(other trace) bool {
		return other.undone > t.ended && other.documentID != t.documentID && slices.ContainsFunc(t.bound.expressions(), func(e *language.Expression) bool {
			return slices.Contains(e.Steps, other.documentID)
		})
	})
}

// skip takes the steps of a play that has ended on a host out of the plan, and the host itself if
// there is nothing to do or to report.
func (j *judge) skip(c *course) {
	var found hostState
	for _, t := range c.steps {
		found.addFindings(t.PlannedStep, t.status, t.status == StatusFailed, t.findings)
	}
	j.out.findings[c.host] = append(found.findings, j.out.findings[c.host]...)
	c.play.ended = append(slices.Clip(c.play.ended), c.host)
	if !c.done || len(found.findings) > 0 || slices.ContainsFunc(c.steps, trace.locks) ||
		slices.ContainsFunc(c.finally, func(t trace) bool { return len(t.findings) > 0 || slices.Contains(j.Again, t.name) }) {
		return
	}
	if !slices.Contains(j.out.finished, c.host) {
		j.out.finished = append(j.out.finished, c.host)
	}
	var batches [][]string
	for _, batch := range c.play.Batches {
		if i := slices.Index(batch, c.host); i >= 0 {
			batch = slices.Concat(batch[:i], batch[i+1:])
		}
		if len(batch) > 0 {
			batches = append(batches, batch)
		}
	}
	c.play.Batches = batches
}

// UndecidedError says that an operation cannot continue until the user has found out whether
// some commands have had their effect, and has said so in [Past].Settled or [Past].Again.
type UndecidedError struct {
	Steps []string // HOST/STEP
	text  string
}

func (e *UndecidedError) Error() string { return e.text }

// Undecided returns why the plan cannot be run, usually as an *[UndecidedError], or nil. flag is
// [Locking.Flag].
func (p *Plan) Undecided(flag string) error {
	if len(p.past.unknown) > 0 {
		return display.Errorf("%s: there is nothing to decide about such a step; name one that has run, as HOST/STEP, with either --done or --again", p.past.unknown[0])
	}
	if len(p.past.doubtful) == 0 {
		return nil
	}
	e := &UndecidedError{}
	for _, t := range p.past.doubtful {
		command := t.Action
		if len(t.changes) > 0 {
			command = t.changes[0].Subject
		}
		what := display.Message("%s was cut off, so it is unknown whether it has had its effect: %s", t.name+t.place(), command)
		if t.status != "" || t.undone > t.intent {
			what = display.Message("the undo of %s did not succeed, so it is unknown whether the step still has its effect: %s", t.name+t.place(), command)
		}
		e.Steps, e.text = append(e.Steps, t.name), e.text+what+"\n"
	}
	e.text += "next: " + display.Message("check that; if it has: %s\nnext: if not: %s", p.resumeWith(flag, "--done", e.Steps...), p.resumeWith(flag, "--again", e.Steps...))
	return e
}

// resumeWith returns the command that resumes the operation with a decision about steps.
func (p *Plan) resumeWith(flag, decision string, steps ...string) string {
	argv := []string{"certbook", "resume", p.Run.operation()}
	for _, step := range steps {
		argv = append(argv, decision, step)
	}
	return Command{Argv: argv}.Line() + flag
}
