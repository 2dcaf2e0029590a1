package status

import (
	"cmp"
	"slices"
	"time"

	"certbook/actions/access"
	"certbook/actions/certs/overview"
	"certbook/actions/internal/model/codes"
	"certbook/actions/internal/model/diagnosis"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// forgotten is after what time a cluster is left out that no run has looked at.
const forgotten = 400 * 24 * time.Hour

// WithRuns completes a list of clusters with the runs of a run directory: those of clusters of
// which only runs are known, and what to do about a run that did not succeed. flags are added to
// the commands that it suggests. Of several inventories for one cluster, it keeps the last one.
func WithRuns(list []Cluster, runs history.Runs, flags string, now time.Time) []Cluster {
	seen, open := map[string]bool{}, runs.Open()
	for i := range list {
		list[i].Unfinished = nil // the logs know better
	}
	for _, r := range slices.Backward(runs) {
		in := r.Origin.Invocation
		if !countsForStatus(in) || seen[keyOf(in)] {
			continue
		}
		seen[keyOf(in)] = true // only the last run matters
		i := slices.IndexFunc(list, func(c Cluster) bool { return c.key() == keyOf(in) })
		if i < 0 {
			i = len(list)
			list = append(list, Cluster{Given: in.Cluster, Inventory: in.Inventory, Root: in.Root, Machine: r.Origin.Machine, Checked: lastSign(r), Outcome: r.Outcome})
			if !list[i].catchUp(r) {
				list[i].addLogged(runs, r)
			}
		} else if c := &list[i]; c.hasMissed(r) {
			c.catchUp(r)
		}
		list[i].choice = in.HostChoice
		list[i].SetUnfinished(open, flags)
		circumstances := diagnosis.Circumstances{Scope: ScopeOf(in), ScopeIsPartial: true}
		circumstances.Scope.Access = scopeWith(flags).Access
		if stopped, found := lastStopped(runs, open, func(other *engine.Invocation) bool { return keyOf(other) == keyOf(in) }); found {
			circumstances.Stopped = stopped.forDiagnosis(scopeWith(flags))
		}
		list[i].Diagnose(circumstances)
		advisesRepair := r.Origin.Repair.HasCommand() && circumstances.Stopped != nil || list[i].hasStoredRepair()
		for k, h := range list[i].Hosts { // Unfinished has these runs, with more ways to end them.
			list[i].Hosts[k].Findings = slices.DeleteFunc(h.Findings, func(f engine.Finding) bool { return f.Code == codes.RunUnfinished })
		}
		for _, u := range slices.Backward(list[i].Unfinished) { // The newest must be finished first.
			list[i].Next = append(list[i].Next, u.Next...)
		}
		list[i].addRun(r, flags)
		if !advisesRepair {
			list[i].addRepair(circumstances.Scope, now)
		}
		if list[i].Outcome == "" {
			list[i].Outcome = list[i].Run.Outcome
		}
	}
	for i := range list {
		list[i].flags = flags
		list[i].addUnchecked(flags)
		list[i].Next = eachOnce(list[i].Next)
	}
	slices.SortFunc(list, func(a, b Cluster) int { return cmp.Or(b.Checked.Compare(a.Checked), len(b.Hosts)-len(a.Hosts)) })
	var later []Cluster
	return slices.DeleteFunc(list, func(c Cluster) bool {
		again := slices.ContainsFunc(later, c.within) || c.isOutdatedStart(later, now)
		later = append(later, c)
		return len(c.Unfinished) == 0 && (again || c.noMaster || now.Sub(c.Checked) > forgotten)
	})
}

// countsForStatus reports whether a run says anything about the state of its cluster. Its invocation may be nil.
func countsForStatus(in *engine.Invocation) bool { return in != nil && in.Playbook != access.Playbook }

// hasMissed reports whether a run has ended since the last result without recording its own.
func (c Cluster) hasMissed(r *history.Run) bool {
	return !r.Running && (c.Run == nil || c.Run.ID != r.ID) && !r.Started.Before(c.Checked)
}

// isOutdatedStart reports whether c is only a failed start that could not even tell the name of its cluster, and no
// longer matters. A later run has read that inventory, or no timer has repeated the mistake for five weeks.
func (c Cluster) isOutdatedStart(later []Cluster, now time.Time) bool {
	if c.Given != "" || c.Run != nil || len(c.Hosts) > 0 {
		return false
	}
	return slices.ContainsFunc(later, c.hasInventoryOf) || now.Sub(c.Checked) > 35*24*time.Hour
}

// within reports whether other has all masters of c. A master is known by its node and the CAs of
// its cluster, and not by the CAs alone: with those, one hostile host could hide another cluster.
func (c Cluster) within(other Cluster) bool {
	masters := func(hosts []overview.HostCheck) map[master]bool {
		list := map[master]bool{}
		for _, h := range hosts {
			if m := masterOf(h); m != (master{}) {
				list[m] = true
			}
		}
		return list
	}
	own, all := masters(c.Hosts), masters(other.Hosts)
	for m := range own {
		if !all[m] {
			return false
		}
	}
	return len(own) > 0
}

type master struct{ node, cas string }

// masterOf returns by what a master is known, or the zero value for another host.
func masterOf(h overview.HostCheck) master {
	if h.Expiry == nil || h.Expiry.CAs == "" {
		return master{}
	}
	return master{h.Expiry.Node, h.Expiry.CAs}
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
	case r.Origin.Repair.HasCommand():
		c.Next = append(c.Next, display.Message("finish the repair: %s", r.Origin.Repair.Command()))
	case r.Resumable(): // it has changed nothing
		c.Next = append(c.Next, display.Message("finish the last run: %s", scopeWith(flags).Complete(advice.Resume(r.ID)).Command()))
	}
}

// addUnchecked adds how to find out about certificates that a run has changed without a check, or has not read.
func (c *Cluster) addUnchecked(flags string) {
	if len(c.Unchecked)+len(c.hostErrors()) == 0 {
		return
	}
	c.Next = append(c.Next, display.Message("check the certificates: %s", c.check(scopeWith(flags)).Command()))
}

// check returns the command that checks the cluster and records what it finds.
func (c Cluster) check(scope advice.Scope) advice.Advice {
	scope.Hosts = ScopeOf(&engine.Invocation{HostChoice: c.choice, Inventory: c.Inventory, Root: c.Root}).Hosts
	scope.Cluster = c.Given
	return scope.Complete(advice.Run("check"))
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
