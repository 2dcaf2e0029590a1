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
	circumstances := diagnosis.Circumstances{Scope: c.scope(), ScopeIsPartial: true}
	if last != nil && sourceOf(last.Origin.Invocation) == c.source() {
		in := *last.Origin.Invocation
		in.Set = slices.DeleteFunc(slices.Clone(in.Set), threshold.IsSetBy)
		c.memory.Choice, circumstances.Scope = in.HostChoice, ScopeOf(&in)
	}
	circumstances.Scope.Access = slices.Concat(c.memory.Access, scopeWith(flags).Access)
	c.SetUnfinished(open, flags)
	stopped, hasStopped := lastStopped(runs, open, c.wasReachedBy)
	if hasStopped {
		circumstances.Stopped = stopped.forDiagnosis(scopeWith(flags))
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
	switch {
	case last != nil && last.Running:
		c.Next = nil
	case len(c.Next) > 0 && len(stored.Steps) > 0 && !isOutdated:
		c.Next = sentences(withRunDir(stored.Steps, flags))
	case isOpen:
		c.Next = sentences(c.recommendFromLogs(stopped, circumstances, now))
	default:
		c.Next = c.nextForFindings(circumstances.Scope, now)
	}
}

// withRunDir returns stored advice with the flag by which the reader of the status finds the run directory.
func withRunDir(stored []advice.Advice, flag string) []advice.Advice {
	steps := slices.Clone(stored)
	for i, step := range steps {
		flags := step.Flags.List()
		if at := slices.Index(flags, "--run-dir"); at >= 0 {
			flags = slices.Delete(flags, at, min(at+2, len(flags)))
		}
		steps[i].Flags = advice.Join(append(flags, advice.Words(flag).List()...)...)
	}
	return steps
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

// nextForFindings returns the command for a cluster on which no run has to be finished, unless its findings have one.
// After a fix by hand that is a check, because the status cannot know of the fix.
func (c Cluster) nextForFindings(scope advice.Scope, now time.Time) []string {
	c.Next = nil
	check := c.command(advice.Run(advice.CheckOnly)).Command()
	hasCommand := slices.ContainsFunc(c.attention(), func(p problem) bool { return p.Advised().HasCommand() })
	due := slices.IndexFunc(c.Hosts, func(h overview.HostCheck) bool {
		return !nextDue(h).IsZero() && nextDue(h).Before(now) && h.Expiry.CAs != ""
	})
	hasExpired := !c.firstEnd().IsZero() && c.firstEnd().Before(now)
	namesProblem := c.Error != "" || len(c.Faults)+len(c.Locks)+len(c.attention()) > 0
	switch {
	case hasExpired, slices.ContainsFunc(c.route, isRepair):
		return []string{c.repair(scope).After(display.Message("repair the cluster")).String()}
	case len(c.Unchecked)+len(c.hostErrors()) > 0: // The check at the end of this function comes first.
	case hasCommand, c.Urgency(now) == certs.Fine:
		return nil
	case due >= 0:
		renewal := c.command(threshold.Renew(threshold.Of(c.Hosts[due].Expiry))).Command()
		if namesProblem {
			return []string{display.Message("once that is solved, renew the certificates: %s", renewal)}
		}
		return []string{display.Message("renew the certificates that are due: %s", renewal)}
	case len(c.faultsOfTimer()) > 0:
		return []string{display.Message(
			"once that is solved, repeat the command of the timer, or wait for its next run")}
	case namesProblem:
		return []string{display.Message("once that is solved, check again: %s", check)}
	}
	return []string{display.Message("check the certificates: %s", check)}
}

// fixOf returns the fix to show beside a problem. It is "" if that would compete with the next step, or repeat it.
func (c Cluster) fixOf(f engine.Finding) string {
	hasNextCommand := len(c.Next) > 0 && (len(c.Unfinished)+len(c.memory.Recommended.Steps) > 0)
	if hasNextCommand && (f.Waits || f.Advised().HasCommand()) {
		return ""
	}
	return f.Cure
}
