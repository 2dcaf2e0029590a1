package status

import (
	"cmp"
	"slices"
	"time"

	"certbook/actions/access"
	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/actions/internal/model/diagnosis"
	"certbook/actions/status/internal/identity"
	"certbook/actions/status/internal/threshold"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// forgotten is after what time a cluster is left out that no run has looked at.
const forgotten = 400 * 24 * time.Hour

// WithRuns completes a list of clusters with the runs of a run directory: those of clusters of
// which only runs are known, and what to do about a run that did not succeed. flags are added to
// the commands that it suggests. Each cluster is listed once, the newest first.
func WithRuns(list []Cluster, runs history.Runs, flags string, now time.Time) []Cluster {
	all := oneForEach(list)
	for i, r := range all.lastRuns(runs) {
		if r != nil && all[i].hasMissed(r) {
			all[i].catchUp(r)
		}
	}
	all = oneForEach(append(all, all.onlyLogged(runs)...))
	open := runs.Open()
	for i, last := range all.lastRuns(runs) {
		c := &all[i]
		*c = c.concluded()
		c.advise(runs, open, last, flags, now)
		if len(c.memory.files) > 0 && c.Urgency(now) != certs.Fine {
			c.Next = append(c.Next, c.aboutInventory(all[:i])...)
		}
	}
	return slices.DeleteFunc(all, func(c Cluster) bool { return c.isForgotten(now) })
}

// aboutInventory says what to do if the advised commands may not reach the cluster.
func (c Cluster) aboutInventory(later records) []string {
	remove := string(advice.Join(append([]string{"rm"}, c.memory.files...)...))
	switch {
	case c.Run == nil && len(c.Hosts) == 0:
		return []string{display.Message("or, if there is no such cluster: %s", remove)}
	case c.memory.isGone:
		return []string{display.Message("its inventory no longer exists, so give -i the new path")}
	case slices.ContainsFunc(later, c.hasLostInventoryTo):
		return []string{display.Message("its inventory now leads to another cluster, so give -i the right one; or, if this cluster is gone: %s", remove)}
	}
	return nil
}

func (c Cluster) hasLostInventoryTo(later Cluster) bool {
	return c.Inventory != "-" && slices.Equal(c.scope().Hosts, later.scope().Hosts) && len(later.evidence().Masters) > 0
}

// lastRuns returns the newest run on each cluster, or nil.
func (all records) lastRuns(runs history.Runs) []*history.Run {
	last, isTaken := make([]*history.Run, len(all)), map[identity.Source]bool{}
	for _, r := range slices.Backward(runs) {
		in := r.Origin.Invocation
		if !countsForStatus(in) {
			continue
		}
		i := slices.IndexFunc(all, func(c Cluster) bool { return c.Run != nil && c.Run.ID == r.ID })
		if i < 0 && !isTaken[sourceOf(in)] {
			i = slices.IndexFunc(all, func(c Cluster) bool { return c.wasReachedBy(in) })
		}
		isTaken[sourceOf(in)] = true
		if i >= 0 && last[i] == nil {
			last[i] = r
		}
	}
	return last
}

// onlyLogged returns a record for each source that has runs, but has left no result.
func (all records) onlyLogged(runs history.Runs) (logged records) {
	for _, r := range slices.Backward(runs) {
		in := r.Origin.Invocation
		isKnown := func(c Cluster) bool { return c.wasReachedBy(in) }
		if !countsForStatus(in) || slices.ContainsFunc(all, isKnown) || slices.ContainsFunc(logged, isKnown) {
			continue
		}
		c := newCluster(in, lastSign(r))
		c.Machine, c.Outcome = r.Origin.Machine, r.Outcome
		if !c.catchUp(r) {
			c.addLogged(runs, r)
		}
		logged = append(logged, c)
	}
	return logged
}

// isForgotten reports whether a record no longer matters. That is soon so for a failed start that could not even tell
// the name of its cluster, once no timer repeats the mistake.
func (c Cluster) isForgotten(now time.Time) bool {
	age := now.Sub(c.Checked)
	isOldMistake := c.Given == "" && c.Run == nil && len(c.Hosts) == 0 && age > 35*24*time.Hour
	wasNeverMaster := len(c.memory.files) == 0 && c.Outcome == engine.OutcomeOK && c.isNoMaster()
	return len(c.Unfinished) == 0 && (age > forgotten || isOldMistake || wasNeverMaster)
}

// advise adds what to do about the cluster. last is its newest run, or nil.
func (c *Cluster) advise(runs history.Runs, open []history.Operation, last *history.Run, flags string, now time.Time) {
	circumstances := diagnosis.Circumstances{Scope: c.scope(), ScopeIsPartial: true}
	if last != nil && sourceOf(last.Origin.Invocation) == c.source() {
		in := *last.Origin.Invocation
		in.Set = slices.DeleteFunc(slices.Clone(in.Set), threshold.IsSetBy)
		c.memory.Choice, circumstances.Scope = in.HostChoice, ScopeOf(&in)
	}
	circumstances.Scope.Access = slices.Concat(c.memory.Access, scopeWith(flags).Access)
	c.SetUnfinished(open, flags)
	if stopped, found := lastStopped(runs, open, c.wasReachedBy); found {
		circumstances.Stopped = stopped.forDiagnosis(scopeWith(flags))
	}
	c.Diagnose(circumstances)
	advisesRepair := last != nil && last.Origin.Repair.HasCommand() && circumstances.Stopped != nil || c.hasStoredRepair()
	for i, h := range c.Hosts { // Unfinished has the stopped runs, with more ways to end them.
		c.Hosts[i] = withoutController(h)
	}
	for _, u := range slices.Backward(c.Unfinished) { // The newest must be finished first.
		c.Next = append(c.Next, u.Next...)
	}
	if last != nil {
		c.addRun(last, flags)
		c.Outcome = cmp.Or(c.Outcome, c.Run.Outcome)
	}
	if !advisesRepair {
		c.addRepair(circumstances.Scope, now)
	}
	c.Next = eachOnce(append(c.Next, c.lastStep(now)...))
}

// countsForStatus reports whether a run says anything about the state of its cluster. Its invocation may be nil.
func countsForStatus(in *engine.Invocation) bool { return in != nil && in.Playbook != access.Playbook }

// hasMissed reports whether a run has ended since the last result without recording its own.
func (c Cluster) hasMissed(r *history.Run) bool {
	return !r.Running && (c.Run == nil || c.Run.ID != r.ID) && !r.Started.Before(c.Checked)
}

func lastSign(r *history.Run) time.Time {
	if r.Finished.IsZero() {
		return r.Started
	}
	return r.Finished
}

// addRun records the last run, which may have ended without recording anything itself.
func (c *Cluster) addRun(r *history.Run, flags string) {
	if c.Run == nil || c.Run.ID != r.ID {
		c.Run = &Run{ID: r.ID, Playbook: r.Origin.Playbook, Ended: lastSign(r), Outcome: r.Outcome}
	}
	switch {
	case r.Running:
		c.Run.Outcome = Running
	case r.Finished.IsZero():
		c.Run.Outcome = CutOff
	case r.Outcome != engine.OutcomePartial && r.Outcome != engine.OutcomeInterrupted:
		return
	}
	switch {
	case r.Running, c.isUnfinished(r.ID):
	case c.Outcome == engine.OutcomeOK && c.ByCheck && c.hostsAreFine(): // A later check has found nothing to do.
	case r.Origin.Repair.HasCommand():
		c.Next = append(c.Next, display.Message("finish the repair: %s", r.Origin.Repair.Command()))
	case r.Resumable(): // it has changed nothing
		c.Next = append(c.Next, display.Message("finish the last run: %s", scopeWith(flags).Complete(advice.Resume(r.ID)).Command()))
	}
}

// lastStep returns the command that a cluster which needs attention still lacks, if any. After a fix by hand that is a
// check, because the status cannot know of the fix.
func (c Cluster) lastStep(now time.Time) []string {
	check := c.command(advice.Run(advice.CheckOnly)).Command()
	hasCommand := len(c.Next) > 0 || slices.ContainsFunc(c.attention(), func(p problem) bool { return p.Advised().HasCommand() })
	due := slices.IndexFunc(c.Hosts, func(h overview.HostCheck) bool {
		return !nextDue(h).IsZero() && nextDue(h).Before(now) && h.Expiry.CAs != ""
	})
	namesProblem := c.Error != "" || len(c.Faults)+len(c.Locks)+len(c.attention()) > 0
	switch {
	case len(c.Unchecked)+len(c.hostErrors()) > 0:
	case hasCommand, c.Urgency(now) == certs.Fine, c.Run != nil && c.Run.Outcome == Running:
		return nil
	case due >= 0:
		renewal := c.command(threshold.Renew(threshold.Of(c.Hosts[due].Expiry))).Command()
		if namesProblem {
			return []string{display.Message("once that is solved, renew the certificates: %s", renewal)}
		}
		return []string{display.Message("renew the certificates that are due: %s", renewal)}
	case namesProblem:
		return []string{display.Message("once that is solved, check again: %s", check)}
	}
	return []string{display.Message("check the certificates: %s", check)}
}

// eachOnce returns the next steps without those that come again later, as the way out of several unfinished runs does.
func eachOnce(steps []string) (once []string) {
	for i, step := range steps {
		if !slices.Contains(steps[i+1:], step) {
			once = append(once, step)
		}
	}
	return once
}

// hasStoredRepair reports whether a failed run has stored next steps for something that has stopped working. The last
// of those is the command that takes them all.
func (c Cluster) hasStoredRepair() bool {
	return len(c.Next) > 0 && slices.ContainsFunc(c.route, func(s advice.Step) bool { return s.Kind == advice.KindRepair })
}

// addRepair adds the command that takes all steps, if something has stopped working or has expired since the last check.
func (c *Cluster) addRepair(scope advice.Scope, now time.Time) {
	repair := scope.Complete(advice.Advice{Verb: advice.VerbRepair})
	isRepair := func(s advice.Step) bool { return s.Kind == advice.KindRepair && s.Advice.Verb == advice.VerbRun }
	i := slices.IndexFunc(c.route, isRepair)
	if i >= 0 && c.route[i].Advice.Runs(advice.Renew, advice.Recover) { // The stored advice knows more flags than the log.
		repair.Flags = c.route[i].Advice.Flags
	}
	if end := c.firstEnd(); i >= 0 || !end.IsZero() && end.Before(now) {
		c.Next = append(c.Next, display.Message("to repair the cluster with one command: %s", repair.Command()))
	}
}

// States of a last run that has no outcome.
const (
	Running engine.Outcome = "running"
	CutOff  engine.Outcome = "cut off" // its process ended early, as in a crash
)
