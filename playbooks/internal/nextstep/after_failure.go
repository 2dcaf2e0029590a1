package nextstep

import (
	"errors"
	"slices"
	"time"

	"certbook/actions"
	"certbook/actions/certs/overview"
	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/playbooks"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// A step sees only its own host, and may have seen it before the run changed it. So the cluster is checked after a
// failure, and the advice is the route of that check.

// Failure is a run or a plan that has ended with an error, and was neither interrupted nor kept out by a lock.
type Failure struct {
	Playbook string // its name
	Report   *engine.Report
	Err      error
	Waits    bool // Somebody has to act first, such as the owner of an external CA.
}

// NeedsCheck reports whether the state of the cluster may be the reason for the failure, and can be found out.
func (f Failure) NeedsCheck() bool {
	isUnreachable := func(name string) bool { return f.Report.Hosts[name].Unreachable }
	if !f.worksOnKubernetes() || slices.ContainsFunc(f.Report.Order, isUnreachable) {
		return false
	}
	if f.Waits { // A worker has no key of the CA, and so looks like a master with an external CA.
		hasCAs := func(h overview.HostCheck) bool { return h.Expiry == nil || h.Expiry.CAs != "" }
		return !slices.ContainsFunc(overview.New(f.Report, time.Now()).Hosts, hasCAs)
	}
	return !errors.As(f.Err, new(*engine.AbandonedError)) // That error says what to do.
}

// worksOnKubernetes reports whether the run is meant to change the certificates of a cluster. A site's own playbook
// may have nothing to do with them.
func (f Failure) worksOnKubernetes() bool {
	if slices.Contains(playbooks.Names(), f.Playbook) {
		return f.Playbook != "check"
	}
	hasFailedOnCluster := func(s *engine.StepReport) bool { return s.Status == engine.StatusFailed && actions.NeedRoot(s.Action) }
	return slices.ContainsFunc(f.Report.Order, func(host string) bool { return slices.ContainsFunc(f.Report.Steps[host], hasFailedOnCluster) })
}

// Aftermath is what a check has found out after a failure. The zero value has nothing to say.
type Aftermath struct {
	steps []advice.Step        // They come before another try.
	hosts []overview.HostCheck // The status keeps them. They have no finding about the failed run itself.
	check *engine.Report
}

// AfterFailure returns what follows from the check after a failed run. That run is among runs, with its outcome.
func (a Adviser) AfterFailure(failedRun string, check *engine.Report, runs history.Runs) Aftermath {
	after := Aftermath{check: check, hosts: status.Of(check, a.Origin.Invocation, time.Now()).Hosts}
	a.Diagnose(check, runs)
	after.steps = a.stepsBeforeRetry(overview.New(check, time.Now()), failedRun)
	return after
}

// stepsBeforeRetry returns the part of a route that comes before another try of the run. It ends with the last
// command, since what only a person can do after that has nothing to do with the failure.
func (a Adviser) stepsBeforeRetry(found overview.Overview, failedRun string) []advice.Step {
	route := found.Route()
	isRetry := func(s advice.Step) bool {
		isSameRoutine := s.Kind == advice.KindRoutine && s.Advice.Runs(a.Origin.Invocation.Playbook)
		isSameRepair := s.Advice.Verb == advice.VerbRepair && s.Advice.Set == ""
		isRestOfRollback := !s.Advice.HasCommand() && s.Advice.Run != "" && s.Advice.Run == a.Origin.Undoes
		return s.Advice.Run == failedRun || isSameRepair || isRestOfRollback || isSameRoutine || a.repeats(s.Advice)
	}
	if i := slices.IndexFunc(route, isRetry); i >= 0 {
		return route[:i]
	}
	end := 0
	for i, s := range route {
		if s.Advice.HasCommand() || s.Advice == found.FirstStep() {
			end = i + 1
		}
	}
	return route[:end]
}

// repeats reports whether some advice is to do what the run has just failed at.
func (a Adviser) repeats(advised advice.Advice) bool {
	in := a.Origin.Invocation
	switch advised.Verb {
	case advice.VerbResume:
		return a.Origin.Resumes != ""
	case advice.VerbRollback:
		return a.Origin.Undoes != ""
	}
	isNew := func(assignment string) bool { return !slices.Contains(in.Set, assignment) }
	return advised.Runs(in.Playbook) && advised.Limit == in.Limit && !slices.ContainsFunc(advised.Set.List(), isNew)
}

// Lines returns the steps as sentences, with the flags of a scope. If a repair would take them, that is named too:
// first of all, unless a person has to act before it.
func (a Aftermath) Lines(scope advice.Scope) (list []string) {
	canRepair := len(a.steps) > 0 && !overview.New(a.check, time.Now()).Repair().IsZero()
	repairComesFirst := canRepair && a.steps[0].Kind == advice.KindRepair
	for i, s := range a.steps {
		line := scope.Complete(s.Worded()).String()
		switch {
		case s.Kind == advice.KindRoutine: // It is due, and may have nothing to do with the failure.
			list = append(list, line)
		case s.Advice.Limit != "": // Its text says that it comes first.
			list = append(list, line)
		case i > 0:
			list = append(list, display.Message("then, %s", line))
		case repairComesFirst:
			list = append(list, display.Message("or instead, %s", line))
		default:
			list = append(list, display.Message("first, %s", line))
		}
	}
	repair := display.Message("to repair the cluster with one command: %s", scope.Complete(advice.Advice{Verb: advice.VerbRepair}).Command())
	switch {
	case repairComesFirst:
		return append([]string{repair}, list...)
	case canRepair:
		return append(list, repair)
	}
	return list
}

// ShareWith lets the report of the failed run have the result of the check. Of the problems that both have seen, the
// check knows the cause. One that a run would fix, and that the check has not seen, is gone.
func (a Aftermath) ShareWith(failed *engine.Report) {
	if a.check == nil {
		return
	}
	failed.Route = a.check.Route
	for name, h := range failed.Hosts {
		var causes, kept []engine.Finding
		if checked := a.check.Hosts[name]; checked != nil {
			causes = checked.Findings
		}
		for _, f := range h.Findings {
			fix := f.Advised()
			isSame := func(cause engine.Finding) bool { return cause.What == f.What }
			if i := slices.IndexFunc(causes, isSame); i >= 0 {
				kept = append(kept, causes[i])
			} else if fix.Verb != advice.VerbRun || fix.Runs(advice.Kubelets) {
				kept = append(kept, f)
			}
		}
		h.Findings = kept
	}
}
