package launch

import (
	"context"
	"errors"
	"slices"
	"time"

	"certbook/actions"
	"certbook/actions/certs/overview"
	"certbook/actions/status"
	"certbook/engine"
	"certbook/playbooks"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// A step sees only its own host, and may have seen it before the run changed it. So the cluster is checked after a
// failure, and the advice is the route of that check.

// aftermath is what was found out after a run or a plan has failed. The zero value has nothing to say.
type aftermath struct {
	steps []advice.Step        // They come before another try.
	hosts []overview.HostCheck // The status keeps them. They have no finding about the failed run itself.
	check *engine.Report
}

// afterFailureTimeout ends the check if the run has failed because a host hangs.
const afterFailureTimeout = 40 * time.Second

// lookAfterFailure checks the cluster if a run or a plan has failed there.
func (j *Job) lookAfterFailure(ctx context.Context, r *Result) aftermath {
	if !needsCheck(r) {
		return aftermath{}
	}
	ctx, cancel := context.WithTimeout(ctx, afterFailureTimeout)
	defer cancel()
	whole := *j
	o := j.cluster.opt
	o.Limit = j.Scope().Without // The masters that the run has left out may be the reason.
	whole.cluster = j.cluster.with(o)
	check, err := whole.Follow(ctx, advice.Check())
	if err != nil {
		return aftermath{}
	}
	checked, err := check.Check(ctx, "", Control{})
	if err != nil || checked.Outcome == Interrupted {
		return aftermath{}
	}
	after := aftermath{check: checked.Report, hosts: status.Of(checked.Report, j.origin.Invocation, time.Now()).Hosts}
	runs := j.runsAfter(r.Report.Run.ID, r.Report.Outcome)
	overview.Diagnose(after.check, status.Circumstances(runs, j.isOfCluster, j.Scope()))
	after.steps = j.stepsBeforeRetry(overview.New(after.check, time.Now()), r.Report.Run.ID)
	return after
}

// needsCheck reports whether the state of the cluster may be the reason for a result, and can be found out.
func needsCheck(r *Result) bool {
	isUnreachable := func(name string) bool { return r.Report.Hosts[name].Unreachable }
	if r.Err == nil || !worksOnKubernetes(r) || slices.ContainsFunc(r.Report.Order, isUnreachable) {
		return false
	}
	if r.Outcome == Waiting { // A worker has no key of the CA, and so looks like a master with an external CA.
		hasCAs := func(h overview.HostCheck) bool { return h.Expiry == nil || h.Expiry.CAs != "" }
		return !slices.ContainsFunc(overview.New(r.Report, time.Now()).Hosts, hasCAs)
	}
	isAbandoned := errors.As(r.Err, new(*engine.AbandonedError)) // The error says what to do.
	return (r.Outcome == Failed || r.Outcome == Manual) && !isAbandoned
}

// worksOnKubernetes reports whether a run is meant to change the certificates of a cluster. A site's own playbook may
// have nothing to do with them.
func worksOnKubernetes(r *Result) bool {
	if slices.Contains(playbooks.Names(), r.Origin.Playbook) {
		return r.Origin.Playbook != checkPlaybook
	}
	hasFailedOnCluster := func(s *engine.StepReport) bool { return s.Status == engine.StatusFailed && actions.NeedRoot(s.Action) }
	return slices.ContainsFunc(r.Report.Order, func(host string) bool { return slices.ContainsFunc(r.Report.Steps[host], hasFailedOnCluster) })
}

// stepsBeforeRetry returns the part of a route that comes before another try of this job. It ends with the last
// command, since what only a person can do after that has nothing to do with the failure.
func (j *Job) stepsBeforeRetry(found overview.Overview, failedRun string) []advice.Step {
	route := found.Route()
	isRetry := func(s advice.Step) bool {
		isSameRoutine := s.Kind == advice.KindRoutine && s.Advice.Runs(j.origin.Invocation.Playbook)
		return s.Advice.Run == failedRun || isSameRoutine || j.repeats(s.Advice)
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

// repeats reports whether some advice is to do what this job has just failed at.
func (j *Job) repeats(a advice.Advice) bool {
	in := j.origin.Invocation
	switch a.Verb {
	case advice.VerbResume:
		return j.origin.Resumes != ""
	case advice.VerbRollback:
		return j.origin.Undoes != ""
	}
	isNew := func(assignment string) bool { return !slices.Contains(in.Set, assignment) }
	return a.Runs(in.Playbook) && a.Limit == in.Limit && !slices.ContainsFunc(a.Set.List(), isNew)
}

// lines returns the steps as sentences, with the flags of a scope.
func (a aftermath) lines(scope advice.Scope) (list []string) {
	for i, s := range a.steps {
		line := scope.Complete(s.Advice).After(s.Purpose()).String()
		if len(s.Hosts) > 0 {
			line = display.Message("on %s: %s", display.Names(s.Hosts, 0), line)
		}
		switch {
		case s.Kind == advice.KindRoutine: // It is due, and may have nothing to do with the failure.
			list = append(list, line)
		case s.Advice.Limit != "": // Its text says that it comes first.
			list = append(list, line)
		case i == 0:
			list = append(list, display.Message("first, %s", line))
		default:
			list = append(list, display.Message("then, %s", line))
		}
	}
	if len(a.steps) > 0 && !overview.New(a.check, time.Now()).Repair().IsZero() {
		repair := scope.Complete(advice.Advice{Verb: advice.VerbRepair})
		list = append(list, display.Message("to repair the cluster with one command: %s", repair.Command()))
	}
	return list
}

// shareWith lets the report of the failed run have the result of the check. Of the problems that both have seen, the
// check knows the cause. One that a run would fix, and that the check has not seen, is gone.
func (a aftermath) shareWith(failed *engine.Report) {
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
