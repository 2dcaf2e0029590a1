package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/display"
)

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
}

// originalStep is the step of the operation that a step of its rollback stands for.
type originalStep struct {
	play     *PlannedPlay
	step     *PlannedStep
	attempts []Attempt // to undo; nil if it is in finally, and has yet to run
}

// debt is a step that has to be undone.
type debt struct {
	Applied
	by  string // the step that does it; "" for none
	why error  // why there is none; nil if the step has no undo
}

// Undoing returns the plan of a rollback with the steps that only the operation's documents know.
// In the order of a rollback within a run, these are the undo of each command, before or after
// the files, the Followers, and finally of plays that were left open. A last play fails on hosts
// where something is left, and names it.
func (p *Plan) Undoing(u Undo) *Plan {
	out := *p
	out.Plays, out.debts = slices.Clone(p.Plays), map[string][]debt{}
	out.past.unknown = slices.Clone(u.Past.Settled)
	at := slices.IndexFunc(p.Plays, func(play PlannedPlay) bool { return play.index(u.Files) >= 0 })
	if at < 0 {
		return &out
	}
	play := &out.Plays[at]
	b := undoBuilder{Undo: u, plan: &out, hosts: play.Hosts(), applied: u.Past.applied(u.Plan == nil), steps: map[[2]string]originalStep{}}
	if u.Plan != nil {
		b.read()
	}
	for i, a := range slices.Backward(b.applied) {
		if slices.Contains(b.hosts, a.Host) && !u.Covers(a) {
			b.undo(a, slices.ContainsFunc(b.applied[:i], func(before Applied) bool { return before.Host == a.Host && before.writes() }))
		}
	}
	files := play.index(u.Files)
	processes := max(files, play.index(u.Processes)) + 1
	last := PlannedPlay{Name: "left", Group: play.Group, OnFailure: "continue", maxFailures: len(b.hosts), vars: play.vars,
		Steps: append(b.shared, ownStep("remains", play.Steps[files].Action, func(s *stepRun) Action { return leftAction{s} }))}
	slices.Reverse(b.followers)
	play.Steps = slices.Concat(play.Steps[:files], b.before, play.Steps[files:files+1], b.after, play.Steps[files+1:processes], b.followers, play.Steps[processes:])
	play.Finally = slices.Concat(play.Finally, b.finally)
	if len(out.debts) > 0 {
		last.Batches = [][]string{slices.Sorted(maps.Keys(out.debts))}
		out.Plays = append(out.Plays, last)
	}
	return &out
}

func (p PlannedPlay) index(step string) int {
	return slices.IndexFunc(p.Steps, func(s PlannedStep) bool { return s.ID == step })
}

// writes reports whether the step has replaced files.
func (a Applied) writes() bool {
	return slices.ContainsFunc(a.Attempts, func(a Attempt) bool { return len(a.Replaced) > 0 })
}

type undoBuilder struct {
	Undo
	plan     *Plan
	hosts    []string // of the rollback
	applied  []Applied
	original *execution                 // evaluates the operation's expressions
	steps    map[[2]string]originalStep // by host and id

	before, after, followers, finally, shared []PlannedStep
}

// read gives the operation's plan its results, and adds the steps that close its open plays.
func (b *undoBuilder) read() {
	original := *b.Plan
	original.Run.Plan = b.plan.Run.Plan
	original.past = past{results: map[string]map[string]*stepResult{}, ranOn: map[string]string{}}
	for i := range original.Plays {
		for _, host := range original.Plays[i].Hosts() {
			b.readCourse(&original.past, b.Past.course(&original.Plays[i], host))
		}
	}
	b.plan.original, b.plan.secrets, b.plan.Hosts = &original, b.plan.secrets.clone(), maps.Clone(b.plan.Hosts)
	for _, value := range original.secrets.values {
		b.plan.secrets.add(value)
	}
	for name, h := range b.plan.Hosts {
		h.GetsSecret = h.GetsSecret || original.Hosts[name].GetsSecret
		b.plan.Hosts[name] = h
	}
	b.original = newExecution(&Runner{}, &original)
}

func (b *undoBuilder) readCourse(to *past, c *course) {
	for _, t := range slices.Concat(c.steps, c.finally) {
		b.steps[[2]string{c.host, t.ID}] = originalStep{play: c.play, step: t.PlannedStep}
		if t.status == "" && t.intent == 0 && !t.failed {
			continue
		}
		r := t.result(t.PlannedStep)
		if t.Once && (r.countsOnce() || r.reverted && to.ranOn[t.ID] == "") {
			to.ranOn[t.ID] = c.host
		}
		setResult(to.results, c.host, t.ID, r)
	}
	for _, t := range c.finally {
		if !c.done && !c.closedBy(t) && t.Off == "" && slices.Contains(b.hosts, c.host) {
			step := *t.PlannedStep
			step.ID, step.original = "finally "+t.ID, &originalStep{play: c.play, step: t.PlannedStep}
			b.finally = append(b.finally, step.onlyOn(c.host))
		}
	}
}

// undo adds the step that undoes another, if there is one.
func (b *undoBuilder) undo(a Applied, afterFiles bool) {
	if name := a.Host + "/" + a.Step; slices.Contains(b.Past.Settled, name) {
		b.plan.past.unknown = slices.DeleteFunc(b.plan.past.unknown, func(other string) bool { return other == name })
		step := ownStep("undo "+a.Step, a.Action, func(*stepRun) Action {
			return &undoAction{change: Change{Subject: a.Step, To: "undone by hand"}, done: true}
		})
		step.original = &originalStep{step: &PlannedStep{ID: a.Step}, attempts: []Attempt{}}
		b.before = append(b.before, step.onlyOn(a.Host)) // so that the log has it
		return
	}
	of := b.steps[[2]string{a.Host, a.Step}]
	of.attempts = a.Attempts
	how, err := b.how(a, of)
	if how == NothingToRevert {
		return
	}
	d := debt{Applied: a, why: err}
	if how != NotReverted {
		step := *of.step
		step.ID, step.Name, step.original, step.Once, step.Warns = "undo "+a.Step, "", &of, false, true
		step.Timeout, step.hosts, step.shared = max(step.Timeout, rollbackTimeout), nil, &boundStep{}
		if how == Reverted {
			step.Retry, step.spec = schema.Retry{Attempts: 1}, Spec{New: func(Workspace) Action { return &undoAction{} }, Verb: "revert", Object: "step"}
		}
		list := &b.after
		switch {
		case how == Reapplied:
			list = &b.followers
		case len(b.sharers(a, of)) > 0:
			list = &b.shared
		case afterFiles:
			list = &b.before
		}
		*list, d.by = append(*list, step.onlyOn(a.Host)), step.ID
	}
	b.plan.debts[a.Host] = append([]debt{d}, b.plan.debts[a.Host]...)
}

// how returns what the rollback does with a step, and why not more.
func (b *undoBuilder) how(a Applied, of originalStep) (Rollback, error) {
	if of.step == nil || of.step.Off != "" {
		return NotReverted, b.Missing
	}
	if of.step.bound(a.Host).effect != Changes {
		return NothingToRevert, nil
	}
	for _, host := range b.sharers(a, of) {
		if !slices.Contains(b.hosts, host) {
			return NotReverted, fmt.Errorf("it ran once for all hosts, and %s is not rolled back", host)
		}
	}
	s := &stepRun{execution: b.original, play: of.play, step: of.step, h: b.original.hosts[a.Host]}
	action, err := s.recall(a.Attempts[len(a.Attempts)-1])
	if err != nil {
		return NotReverted, b.original.secrets.error(err)
	}
	if _, follows := action.(Follower); follows { // If it has also replaced files, the rollback restores these first.
		return Reapplied, nil
	}
	return of.step.spec.rollback(action), nil
}

// sharers returns the other hosts whose changes may rely on a step that has run once.
func (b *undoBuilder) sharers(a Applied, of originalStep) []string {
	if !of.step.Once {
		return nil
	}
	return slices.DeleteFunc(of.play.Hosts(), func(host string) bool { return host == a.Host || !b.Past.course(of.play, host).changed() })
}

// onlyOn returns a step of a play that stands for this one on one host, and for nothing on others.
func (s PlannedStep) onlyOn(host string) PlannedStep {
	s.documentID, s.readBy = s.ID, ""
	outer := s
	outer.items = map[string][]*PlannedStep{host: {&s}}
	return outer
}

// source returns the step whose expressions count: in a rollback, that of the operation.
func (s *stepRun) source() *stepRun {
	of := s.step.original
	if of == nil {
		return s
	}
	return &stepRun{execution: s.original, play: of.play, step: of.step, h: s.original.hosts[s.h.name]}
}

// rolledBack lets finally of the operation see that its steps were reverted on a host.
func (x *execution) rolledBack(p *PlannedPlay, h *hostState) {
	if x.original == nil || h.err != nil || len(p.Finally) == 0 || len(x.remainingOn(p, h.name)) > 0 {
		return
	}
	for i := range x.original.plan.Plays {
		for _, step := range stepsOn(h.name, x.original.plan.Plays[i].Steps) {
			if r := x.original.plan.past.results[h.name][step.ID]; r != nil && r.status == StatusChanged && !step.Once && step.bound(h.name).effect == Changes {
				reverted := *r
				reverted.reverted = true
				(&stepRun{execution: x.original, step: step, h: x.original.hosts[h.name]}).setResult(&reverted)
			}
		}
	}
}

// undoing returns the action that undoes a step of the operation.
func (s *stepRun) undoing(attempts []Attempt) (Action, error) {
	action, err := s.recall(attempts[len(attempts)-1])
	if follower, ok := action.(Follower); ok {
		follower.Follow()
		return follower, nil
	}
	change := Change{Subject: s.step.ID, To: "undone"}
	if named, ok := action.(interface{ UndoLine() string }); ok {
		change.Why = named.UndoLine()
	}
	return &undoAction{change: change, undo: func(ctx context.Context, h Host) error { return s.takeBack(ctx, h, action, attempts) }}, err
}

// undoAction undoes a step, once.
type undoAction struct {
	change Change
	undo   func(context.Context, Host) error
	done   bool
}

// Check implements Action.
func (a *undoAction) Check(context.Context, Probe) (Result, error) {
	if a.done {
		return Result{Done: []Change{a.change}}, nil
	}
	return Result{Changes: []Change{a.change}}, nil
}

// Apply implements Applier.
func (a *undoAction) Apply(ctx context.Context, h Host) error {
	err := a.undo(ctx, h)
	a.done = err == nil
	return err
}

// ownStep returns a step that no document has, and that changes nothing.
func ownStep(id, action string, own func(*stepRun) Action) PlannedStep {
	return PlannedStep{ID: id, documentID: id, Action: action, Retry: schema.Retry{Attempts: 1}, shared: &boundStep{effect: Reads},
		spec: Spec{New: func(Workspace) Action { return &undoAction{} }}, own: own}
}

// leftAction names what a rollback has left on its host.
type leftAction struct{ s *stepRun }

// Check implements Action.
func (a leftAction) Check(context.Context, Probe) (Result, error) {
	s := a.s
	var left, reasons []string
	argv := []string{"certbook", "rollback", s.undoes}
	for _, d := range s.plan.debts[s.h.name] {
		if slices.ContainsFunc(s.h.reports, func(r *StepReport) bool { return r.ID == d.by && r.Status != StatusFailed }) {
			continue
		}
		left, argv = append(left, d.String()), append(argv, "--done", d.Host+"/"+d.Step)
		if d.why != nil {
			reasons = append(reasons, "; "+d.why.Error())
		}
	}
	if len(left) == 0 {
		return Result{}, nil
	}
	steps := strings.Join(left, ", ") + strings.Join(slices.Compact(reasons), "")
	if s.plan.Run.Plan {
		return Result{Warnings: []string{"a rollback cannot undo these steps: " + steps}}, nil
	}
	s.h.dirty = true
	return Result{}, errors.New(display.Message("the files were restored, but a rollback cannot undo these steps: %s; undo them by hand, then say so: %s", steps, Command{Argv: argv}.Line()+s.Lock.Flag))
}
