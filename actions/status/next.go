package status

import (
	"slices"
	"time"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/actions/internal/model/diagnosis"
	"certbook/actions/status/internal/threshold"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// This file finds the next step of a cluster when its status is read.

// advise adds what the logs know about the cluster, and what to do. last is its newest run, or nil.
func (c *Cluster) advise(runs history.Runs, open []history.Operation, last *history.Run, flags string, now time.Time) {
	c.SetUnfinished(open, flags)
	circumstances := diagnosis.Circumstances{Scope: c.scope(), ScopeIsPartial: true}
	if last != nil && history.KeyOf(last.Origin.Invocation) == c.key() {
		in := *last.Origin.Invocation
		in.Set = slices.DeleteFunc(slices.Clone(in.Set), threshold.IsSetBy)
		c.memory.Choice, circumstances.Scope = in.HostChoice, ScopeOf(&in)
		circumstances.Scope.Access, circumstances.Scope.RunDir = c.memory.Access, c.runDir
		if c.memory.NameFromFlag || len(c.memory.files) == 0 { // A log does not say whether the name was typed.
			circumstances.Scope.Cluster = c.Given
		}
	}
	stopped, hasStopped := lastStopped(runs, open, c.Keys().Has)
	if hasStopped {
		circumstances.Stopped = stopped.forDiagnosis(circumstances.Scope)
	}
	c.Diagnose(circumstances)
	for i, h := range c.Hosts { // Unfinished has the stopped runs.
		c.Hosts[i] = withoutController(h)
	}
	c.addRuns(runs, last)

	stored := c.memory.Recommended
	wasFineSince := c.ByCheck && c.Outcome == engine.OutcomeOK && c.hostsAreFine()
	isOpen := hasStopped && (stopped.Halfway || !wasFineSince)
	missesOperation := isOpen && !stored.IsForCluster && !stopped.Owns(stored.Run)
	resumes := slices.ContainsFunc(stored.Steps, func(a advice.Advice) bool { return a.Verb == advice.VerbResume })
	cannotResume := isOpen && (resumes || stopped.Owns(stored.Run)) && stopped.editedDocument() != ""
	isOutdated := c.hasExpiredSinceCheck(now) || missesOperation || cannotResume
	var steps []advice.Advice
	switch {
	case last != nil && last.Running:
	case len(c.Next) > 0 && len(stored.Steps) > 0 && !isOutdated:
		steps = withRunDir(stored.Steps, c.runDir)
	case isOpen:
		steps = c.recommendFromLogs(stopped, circumstances, now)
	default:
		heldBack := c.heldBackGoal(runs, last, circumstances.Scope)
		steps = c.choose(c.goalOfFindings(heldBack, circumstances.Scope, now), nil, circumstances.Scope)
	}
	c.Next = sentences(steps)
}

// heldBackGoal returns the goal of the last run, which may be nil, if that is still held back. Otherwise it is zero.
// A timer that finds nothing to do has shown that the work is done, unless the run had a variable that asks for more.
func (c Cluster) heldBackGoal(runs history.Runs, last *history.Run, scope advice.Scope) goal {
	if last == nil {
		return goal{}
	}
	stopped := Stopped{Operation: runs.Operation(last)}
	asksForMore := len(advice.Lasting(last.Origin.Invocation.Set, advice.ForWork, advice.ForRun)) > 0
	if !stopped.isHeldBack() || len(c.Postponed) == 0 && !asksForMore {
		return goal{}
	}
	return stopped.loggedGoal(scope).heldBackBy(stopped.lastReport())
}

// recommendFromLogs is [Cluster.Recommend] for an operation that was killed, or after which more has happened.
func (c Cluster) recommendFromLogs(
	stopped Stopped, circumstances diagnosis.Circumstances, now time.Time,
) []advice.Advice {
	g := stopped.loggedGoal(circumstances.Scope)
	before := c.stepsBefore(g, circumstances)
	recovery := advice.Step{Kind: advice.KindRepair, Advice: c.command(advice.Run(advice.Recover))}
	switch {
	case c.hasExpiredSinceCheck(now):
		before = append(before, recovery)
	case slices.ContainsFunc(c.route, isRepair) && g.finish.Verb != advice.VerbRepair:
		g.instead = c.repair(circumstances.Scope).After(display.Message("or repair the cluster"))
	case g.instead.IsZero() && stopped.Halfway && g.finish.Verb != advice.VerbRepair, len(c.Unfinished) > 1:
		g.instead = c.finishedByHand()
	}
	return c.choose(g, before, circumstances.Scope)
}

func (c Cluster) hasExpiredSinceCheck(now time.Time) bool {
	end := c.firstEnd()
	return end.After(c.Checked) && end.Before(now)
}

// repair returns the command that takes all steps of the route.
func (c Cluster) repair(scope advice.Scope) advice.Advice {
	repair := scope.Complete(advice.Advice{Verb: advice.VerbRepair})
	i := slices.IndexFunc(c.route, isRepair)
	// The stored advice knows more flags than the log.
	if i >= 0 && c.route[i].Advice.Runs(advice.Renew, advice.Recover) {
		repair.Flags = c.withSiteFiles(c.route[i].Advice).Flags
	}
	return repair
}

// goalOfFindings returns the goal of a cluster on which no run has stopped. It is zero if the findings have a command.
// After a fix by hand it is a check, because the status cannot know of the fix.
func (c Cluster) goalOfFindings(heldBack goal, scope advice.Scope, now time.Time) goal {
	c.Next = nil
	check := c.command(advice.Run(advice.CheckOnly))
	hasCommand := slices.ContainsFunc(c.attention(), func(p problem) bool { return p.Advised().HasCommand() })
	due := slices.IndexFunc(c.Hosts, func(h overview.HostCheck) bool {
		return !nextDue(h).IsZero() && nextDue(h).Before(now) && h.Expiry.CAs != ""
	})
	hasExpired := !c.firstEnd().IsZero() && c.firstEnd().Before(now)
	namesProblem := c.Error != "" || len(c.Faults)+len(c.Locks)+len(c.attention()) > 0
	next := check.After(display.Message("check the certificates"))
	switch {
	case hasExpired, slices.ContainsFunc(c.route, isRepair):
		next = c.repair(scope).After(display.Message("repair the cluster"))
	case heldBack.finish.HasCommand():
		return heldBack
	case len(c.Unchecked)+len(c.hostErrors()) > 0: // The check comes first.
	case hasCommand, c.Urgency(now) == certs.Fine:
		return goal{}
	case due >= 0:
		next = c.command(threshold.Renew(threshold.Of(c.Hosts[due].Expiry))).After(display.Message("renew the certificates that are due"))
		if namesProblem {
			next.Text = display.Message("once that is solved, renew the certificates")
		}
	case len(c.faultsOfTimer()) > 0:
		next = advice.Manual(display.Message("once that is solved, repeat the command of the timer, or wait for its next run"))
	case namesProblem:
		next.Text = display.Message("once that is solved, check again")
	}
	return goal{finish: next}
}

// fixOf returns the fix to show beside a problem. It is "" if an unfinished run would refuse that, or if it would
// compete with the next step.
func (c Cluster) fixOf(f engine.Finding) string {
	hasNextCommand := len(c.Unfinished) > 0 || len(c.Next) > 0 && len(c.memory.Recommended.Steps)+len(c.Postponed) > 0
	if (hasNextCommand || c.memory.isTaken) && (f.Waits || f.Advised().HasCommand()) {
		return ""
	}
	return f.Cure
}
