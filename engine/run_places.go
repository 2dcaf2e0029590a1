package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"certbook/engine/internal/hooks"
	"certbook/engine/internal/resume"
	"certbook/schema"
	"certbook/schema/display"
)

// placeChange is the output of a step that opens a place. The steps at the place read it as change.
type placeChange struct {
	Active   bool `expr:"active" json:"active" doc:"whether the hooks at this hook point run on this host"`
	Changing bool `expr:"changing" json:"changing" doc:"whether the run has changes to make here; it stays true if they fail or are rolled back"`

	Playbook string `expr:"playbook" json:"playbook" doc:"the name of the playbook"`
	Stage    string `expr:"stage" json:"stage,omitempty" doc:"the stage of a rotation"`
	Node     string `expr:"node" json:"node,omitempty" doc:"the host's name in the cluster"`
	Kubeadm  string `expr:"kubeadm" json:"kubeadm,omitempty" doc:"the version of its kubeadm"`

	Hosts        []string `expr:"hosts" json:"hosts,omitempty" doc:"the hosts that are about to change, or have changed"`
	Certificates []string `expr:"certificates" json:"certificates,omitempty" doc:"the certificates that are replaced"`
	Files        []string `expr:"files" json:"files,omitempty" doc:"the files that are written"`
	Restarts     []string `expr:"restarts" json:"restarts,omitempty" doc:"the components and services that are restarted"`
	Backup       string   `expr:"backup" json:"backup,omitempty" doc:"the path of the backup that the playbook has made on the host"`

	Down      bool `expr:"down" json:"down,omitempty" doc:"whether the host's control plane does not work before the change"`
	Emergency bool `expr:"emergency" json:"emergency,omitempty" doc:"whether the before_run and before_host hooks are skipped"`
	Failed    bool `expr:"failed" json:"failed,omitempty" doc:"whether the work or an earlier hook has failed, or was interrupted"`
}

// add records the changes of one step on a host.
func (c *placeChange) add(host string, spec Spec, changes []Change) {
	c.Changing = true
	c.Hosts = appendNew(c.Hosts, host)
	c.Restarts = appendNew(c.Restarts, spec.restartedBy(changes)...)
	for _, change := range changes {
		if spec.Object == "certificate" {
			c.Certificates = appendNew(c.Certificates, change.Subject)
		}
		if change.Path != "" {
			c.Files = appendNew(c.Files, change.Path)
		}
	}
}

// placesState is what the places of a run have to know of each other. execution.mu guards it.
type placesState struct {
	postponed string // Why the whole run was postponed, or "". From then on, only the steps in finally run.
	closed    string // Why a resumed run only finishes its half-done hosts and begins no other, or "".
	lastHost  string // The steps at after_run run on this host.

	isHeldFromStart bool // A gate at the implied hook point is closed.
}

// opener is the action of a step that opens a place. Its arguments come from the key "with" of that place
// in the playbook.
type opener struct {
	Node      string `yaml:"node" doc:"the host's name in the cluster"`
	Kubeadm   string `yaml:"kubeadm" doc:"the version of its kubeadm"`
	Stage     string `yaml:"stage" doc:"the stage of a rotation"`
	Down      bool   `yaml:"down" doc:"whether the host's control plane does not work"`
	Emergency bool   `yaml:"emergency" doc:"whether nothing may hold up the run"`
	Expired   bool   `yaml:"expired" doc:"whether the host is a worker whose kubelet has an expired client certificate"`

	run *stepRun
	err error // of evaluating the arguments
}

func openerSpec() Spec {
	return Spec{New: func(Workspace) Action { return &opener{} }, Outputs: placeChange{}}
}

// newOpener returns the action of a step that opens a place.
func newOpener(s *stepRun) Action {
	action, err := s.source().actionIn(s.plan.Run.ID, s.source().argumentValue)
	o, ok := action.(*opener)
	if !ok {
		return &opener{err: err}
	}
	o.run = s.source()
	return o
}

// Check implements Action.
func (o *opener) Check(ctx context.Context, _ Probe) (Result, error) {
	if o.err != nil {
		return Result{}, o.err
	}
	switch o.run.step.placed.Place {
	case hooks.LookAhead:
		return Result{Outputs: o.run.lookAhead(ctx)}, ctx.Err()
	case schema.BeforeRun:
		return o.before(o.run.changesAhead()), nil
	case schema.BeforeHost:
		return o.before(o.run.lookAhead(ctx)), ctx.Err()
	case schema.AfterRun:
		return Result{Outputs: o.run.afterRun()}, nil
	}
	return Result{Outputs: o.run.afterHost()}, nil
}

// before returns the result of before_run or before_host, given what is about to change.
func (o *opener) before(c placeChange) Result {
	s := o.run
	c.Playbook = s.plan.Name
	c.Node, c.Kubeadm, c.Stage, c.Down = o.Node, o.Kubeadm, o.Stage, o.Down
	isRollback := s.undoes != ""
	c.Emergency = o.Emergency || isRollback || s.changeAt(s.h.name, s.step.placed.BeforeRun).Emergency
	c.Changing = c.Changing || s.AskGates
	c.Active = c.Changing && !c.Emergency
	res := Result{Outputs: c}
	if skipped := s.step.placed.HoldingUp; c.Changing && c.Emergency && len(skipped) > 0 {
		res.Warnings = []string{display.Message("nothing may hold up a recovery or a rollback, so these steps of your overlays are skipped: %s",
			strings.Join(skipped, ", "))}
	}
	if c.Active && !s.hasHalfDoneHost() {
		s.mu.Lock()
		defer s.mu.Unlock()
		res.Postponed = s.places.closed
	}
	return res
}

// IsEmergency reports whether the playbook has found that no hook may hold it up, as when the cluster is down.
func (rep *Report) IsEmergency() bool {
	for _, steps := range rep.Steps {
		for _, step := range steps {
			if change, _ := step.Outputs.(placeChange); change.Emergency {
				return true
			}
		}
	}
	return false
}

// changeAt returns the output of an opener on a host. It is the zero value if that step has not run there.
func (x *execution) changeAt(host, id string) placeChange {
	x.mu.Lock()
	outputs := x.ownResult(host, id).outputs
	x.mu.Unlock()
	c, typed := outputs.(placeChange)
	if !typed && outputs != nil { // They are from the log of an earlier attempt.
		if text, err := json.Marshal(outputs); err != nil || json.Unmarshal(text, &c) != nil {
			return placeChange{}
		}
	}
	return c
}

// lookAhead returns what the steps that an opener watches would change on its host. A step that changes the host
// counts as doing so if it cannot be checked: the steps of the site must rather run once too often.
func (s *stepRun) lookAhead(ctx context.Context) (ahead placeChange) {
	f := s.newForesight(s.laterSteps())
	defer f.forget()
	for _, later := range f.later {
		later.noteIfHeldBack()
		leaves, unlessHeld := s.leavesToOtherHost(later)
		counts := s.watches(later.step, s.h.name) && (!leaves || len(unlessHeld) > 0)
		if !counts && !later.isForeseeableGate() { // The steps behind a closed gate find that they do not run.
			continue
		}
		isUndecided := f.check(ctx, later) != nil && later.bound().effect == Changes
		switch changes := f.result(later).changes; {
		case !counts || !isUndecided && len(changes) == 0:
		case leaves:
			s.notePossibleChange(possibleChange{later.step, changes, unlessHeld})
		default:
			ahead.add(s.h.name, later.step.spec, changes)
		}
	}
	return ahead
}

// watches reports whether the changes of a step on a host count for the place that this step opens.
func (s *stepRun) watches(step *PlannedStep, host string) bool {
	place, bound := s.step.placed, step.bound(host)
	if !place.Watched[step.documentID] || bound == nil {
		return false
	}
	if place.Place == hooks.LookAhead || hooks.IsForWholeRun(place.Place) || place.OnlyGates {
		return bound.effect == Changes || bound.effect == Prepares
	}
	return bound.effect == Changes && step.On == "" // A step on another machine is no reason to drain this one.
}

// changesAhead joins what all hosts have found by looking ahead. It is empty on a host that does not change.
func (s *stepRun) changesAhead() placeChange {
	all := placeChange{Changing: s.changeAheadOn(s.h.name).Changing}
	if !all.Changing {
		return all
	}
	for _, host := range s.play.Hosts() {
		if c := s.changeAheadOn(host); c.Changing {
			all.Hosts = append(all.Hosts, host)
			all.Certificates = appendNew(all.Certificates, c.Certificates...)
			all.Files = appendNew(all.Files, c.Files...)
			all.Restarts = appendNew(all.Restarts, c.Restarts...)
		}
	}
	return all
}

// afterHost returns the output of after_host and always_after_host.
func (s *stepRun) afterHost() placeChange {
	c := s.changesMade([]string{s.h.name})
	c.Changing = c.Changing || s.changeAt(s.h.name, s.step.placed.Earlier).Changing
	if c.Changing { // The host is named even if its changes have failed, or were rolled back.
		c.Hosts = []string{s.h.name}
	}
	c.Active = c.Changing && !s.postponedUntouched([]PlannedPlay{*s.play}, []string{s.h.name})
	if s.step.placed.Place == schema.AlwaysAfterHost {
		s.mu.Lock()
		defer s.mu.Unlock()
		c.Failed = slices.ContainsFunc(stepsOn(s.h.name, s.play.Steps), func(step *PlannedStep) bool {
			r := s.ownResult(s.h.name, step.ID)
			return r.status == StatusNotRun || !r.ended()
		})
	}
	return c
}

// hasFailedInFinally reports whether a step in finally of a play has failed on the host.
func (h *hostState) hasFailedInFinally(p *PlannedPlay) bool {
	return slices.ContainsFunc(h.reports, func(r *StepReport) bool {
		return r.Play == p.Name && r.Finally && r.Status == StatusFailed && !r.Tolerated && !r.Gate
	})
}

// tellHooksOfFailure sets change.failed for the remaining hooks in finally, once a step there has failed on the host.
func (x *execution) tellHooksOfFailure(p *PlannedPlay, h *hostState) {
	if !h.hasFailedInFinally(p) {
		return
	}
	for _, step := range stepsOn(h.name, p.Finally) {
		if !step.placed.Opens() {
			continue
		}
		if c := x.changeAt(h.name, step.ID); c.Active {
			c.Failed = true
			opener := x.newStepRun(p, step, h)
			opener.setResult(&stepResult{status: StatusOK, outputs: c})
		}
	}
}

// afterRun returns the output of after_run, which is active on one host only.
func (s *stepRun) afterRun() placeChange {
	s.mu.Lock()
	isLastHost := s.places.lastHost == s.h.name
	failed := s.anyFailed || s.interruptLogged
	s.mu.Unlock()
	if !isLastHost {
		return placeChange{}
	}
	hosts := slices.Sorted(maps.Keys(s.plan.Hosts))
	c := s.changesMade(hosts)
	for _, play := range s.plan.Plays {
		for _, step := range play.Steps {
			if step.placed.Opens() {
				c.Changing = c.Changing || slices.ContainsFunc(hosts, func(host string) bool { return s.changeAt(host, step.ID).Changing })
			}
		}
	}
	c.Active = c.Changing && !s.postponedUntouched(s.plan.Plays, hosts)
	c.Failed = failed
	return c
}

// changesMade returns what the watched steps have changed on some hosts, in all attempts, and what is still in place.
func (s *stepRun) changesMade(hosts []string) placeChange {
	before := s.changeAt(s.h.name, s.step.placed.Earlier)
	c := placeChange{Playbook: s.plan.Name, Emergency: before.Emergency}
	c.Node, c.Kubeadm, c.Stage, c.Down = before.Node, before.Kubeadm, before.Stage, before.Down
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, host := range hosts {
		for i := range s.plan.Plays {
			for _, step := range stepsOn(host, s.plan.Plays[i].Steps) {
				r := s.ownResult(host, step.ID)
				hasChanged := r.status == StatusChanged && !r.reverted || r.status == StatusPlanned
				if hasChanged && s.watches(step, host) {
					c.add(host, step.spec, s.changesOf(host, step.ID))
				}
				c.Backup = cmp.Or(c.Backup, s.backupBy(host, step))
			}
		}
	}
	return c
}

// backupBy returns the path of the backup that a step has made on a host, or "". The backups of overlays do not count.
func (x *execution) backupBy(host string, step *PlannedStep) string {
	changes := x.changesOf(host, step.ID)
	if len(changes) == 0 || x.isFromOverlay(step) || x.ownResult(host, step.ID).status == StatusFailed {
		return ""
	}
	return changes[0].Backup
}

// changesOf returns the changes of a step on a host, in this run and in earlier attempts.
func (x *execution) changesOf(host, id string) []Change {
	var changes []Change
	for _, attempt := range x.plan.past.step(host, id).applied {
		changes = append(changes, attempt.Changes...)
	}
	if h := x.hosts[host]; h != nil && h.results[id] != nil {
		changes = append(changes, h.results[id].changes...)
	}
	return changes
}

// postponedUntouched reports whether the run was postponed before any step of these plays did something.
func (x *execution) postponedUntouched(plays []PlannedPlay, hosts []string) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.places.postponed == "" {
		return false
	}
	for _, play := range plays {
		for _, host := range hosts {
			for _, step := range stepsOn(host, play.Steps) {
				if r := x.ownResult(host, step.ID); r.status == StatusChanged || r.status == StatusFailed {
					return false
				}
			}
		}
	}
	return true
}

// lastPlays runs the plays that end each attempt, also after a failure or a first interrupt.
func (x *execution) lastPlays(ctx context.Context) {
	for i := range x.plan.Plays {
		p := &x.plan.Plays[i]
		if !p.runsLast || ctx.Err() != nil {
			continue
		}
		hosts := slices.DeleteFunc(p.Hosts(), func(name string) bool { return x.hosts[name].conn == nil })
		x.emit(Event{Kind: PlayStarted, Play: p.Name, Hosts: hosts})
		x.forEachHost(hosts, func(h *hostState) { x.connect(ctx, p, h) })
		x.mu.Lock()
		x.places.lastHost = x.bestHost(hosts)
		x.mu.Unlock()
		x.endPlay(ctx, p, hosts)
	}
}

// bestHost returns the first of the hosts that has not failed. If all have, it returns the first one.
func (x *execution) bestHost(hosts []string) string {
	if len(hosts) == 0 {
		return ""
	}
	return hosts[max(0, slices.IndexFunc(hosts, func(name string) bool { return x.hosts[name].err == nil }))]
}

// closeOpenPlays adds a play to the end of a rollback. That play runs the steps in the "finally" lists that the
// original run has missed, such as an uncordon. The rollback of a rotation needs this, because it runs the rotation's
// own playbook again, and that does not know that a host is still drained.
func (p *Plan) closeOpenPlays(u Undo) {
	if u.Plan == nil {
		return
	}
	b := undoBuilder{Undo: u, plan: p, hosts: p.HostNames(), originals: map[resume.StepKey]originalStep{}}
	b.loadUndoneRun()
	if len(b.finally) == 0 {
		return
	}
	closing := PlannedPlay{Name: "close", Group: "all", Batches: [][]string{b.hosts}, OnFailure: "continue", Finally: b.finally}
	closing.vars, closing.runsLast = p.Hosts, true
	at := slices.IndexFunc(p.Plays, func(play PlannedPlay) bool { return play.runsLast })
	if at < 0 {
		at = len(p.Plays)
	}
	p.Plays = slices.Insert(p.Plays, at, closing)
}

// ownWork returns the reports of a host without the harmless steps at before_run and after_run. Those belong
// to the whole run, and do not show that the run has begun to work on this host.
func (x *execution) ownWork(h *hostState) []*StepReport {
	belongsToRun := map[string]bool{}
	for step := range x.plan.allSteps {
		if step.placed != nil {
			belongsToRun[step.ID] = hooks.IsForWholeRun(step.placed.Place)
		}
	}
	return slices.DeleteFunc(slices.Clone(h.reports), func(r *StepReport) bool { return belongsToRun[r.ID] && r.Effect != Changes })
}

// cleanupSteps returns the IDs of the steps at always_after_host that have to follow this step on its host. The log
// gets them before the host is changed. So it shows which of them a run has missed, even if its documents change.
func (s *stepRun) cleanupSteps() []string {
	if s.inFinally() {
		return nil
	}
	var ids []string
	for _, step := range stepsOn(s.h.name, s.play.Finally) {
		isAtPlace := step.placed != nil && step.placed.Place == schema.AlwaysAfterHost
		if isAtPlace && !step.placed.Opens() && step.Off == "" {
			ids = append(ids, step.ID)
		}
	}
	return ids
}
