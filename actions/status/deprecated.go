package status

import (
	"cmp"
	"slices"

	"certbook/actions/certs/overview"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// FirstStep returns what to do first on a cluster where this was found: finish the operation. If that was tried and
// has failed, or if the health gate has stopped the run, damage that a command can repair comes before another try.
//
// Deprecated: Use [Circumstances] with [overview.Diagnose].
func (s Stopped) FirstStep(found overview.Overview, scope advice.Scope) advice.Advice {
	r := s.Last()
	if repair := found.Repair(); s.hasFailed() && repair.HasCommand() {
		isSecondTry := r.Origin.Resumes != "" || r.Origin.Undoes != ""
		repairsMasters := repair.Runs(advice.Renew, advice.Recover, advice.Restore)
		if isSecondTry || repairsMasters && s.wasStoppedByGate() {
			return repair
		}
	}
	return cmp.Or(s.failedAgain(scope), s.Finish(scope))
}

// Defer returns the findings of a host with first in place of each run that has to wait for it. An operation
// without changes only takes the place of a new run of its own playbook.
//
// Deprecated: Use [Circumstances] with [overview.Diagnose].
func (s Stopped) Defer(findings []engine.Finding, first advice.Advice) []engine.Finding {
	findings = slices.Clone(findings)
	for i, f := range findings {
		fix := f.Advised()
		waits := s.Halfway && fix.Verb == advice.VerbRun || fix.Runs(s.Last().Origin.Playbook)
		if waits && first.HasCommand() && fix != first {
			findings[i] = f.After(first)
		}
	}
	return findings
}

// Finding reports the operation, with the first step as its advice.
//
// Deprecated: Use [Circumstances] with [overview.Diagnose].
func (s Stopped) Finding(first advice.Advice) engine.Finding {
	if first.IsZero() {
		first = advice.Manual(display.Message("start a new run with the same flags, and add --break-lock"))
	}
	return engine.Finding{What: s.unfinished().String()}.After(first)
}

// CompleteAdvice gives the commands in the findings of all hosts the flags of a scope.
//
// Deprecated: Use [Cluster.Diagnose].
func (c *Cluster) CompleteAdvice(scope advice.Scope) {
	for i := range c.Hosts {
		findings := slices.Clone(c.Hosts[i].Findings) // The report of the run shares them.
		for k, f := range findings {
			findings[k] = f.With(scope.Complete(f.Advised()))
		}
		c.Hosts[i].Findings = findings
	}
}

// Ways returns a sentence for each step of [Stopped.Next].
//
// Deprecated: Use [Stopped.Next].
func (s Stopped) Ways(scope advice.Scope) []string { return sentences(s.Next(scope)) }
