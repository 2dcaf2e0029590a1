package launch

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"certbook/actions/certs/overview"
	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/playbooks"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// checkPlaybook is the name of the playbook that 'certbook check' runs.
const checkPlaybook = "check"

// ReportStopped adds to the result of a check the operation that this machine has left unfinished on the cluster,
// if there is one. Other commands then have to wait for it, as they do in the status.
func (j *Job) ReportStopped(r *Result) {
	runs, _ := j.cluster.runs().Runs() // 'certbook status' names logs that cannot be read
	j.reportStopped(r.Report, runs)
}

func (j *Job) reportStopped(rep *engine.Report, runs history.Runs) {
	stopped, found := status.LastStopped(runs, j.isOfCluster)
	if !found || len(rep.Order) == 0 {
		return
	}
	first := stopped.FirstStep(overview.New(rep, time.Now()), j.Scope())
	for _, h := range rep.Hosts {
		h.Findings = stopped.Defer(h.Findings, first)
	}
	if stopped.Halfway {
		h := rep.Hosts[rep.Order[0]]
		h.Findings = slices.Insert(h.Findings, 0, stopped.Finding(first))
	}
}

// diagnosis is what to do after a failure.
type diagnosis struct {
	next  []advice.Advice      // without the flags of a scope
	hosts []overview.HostCheck // what the check has found that was made for it; may be nil
	check *engine.Report       // that check itself; may be nil
}

// correct gives the findings of the failed run the advice of the check. The run has seen only some of the masters, or
// has seen them before it changed them, so it might name another source for a CA, or a run that cannot work yet.
func (d diagnosis) correct(failed *engine.Report) {
	if d.check == nil {
		return
	}
	first := overview.New(d.check, time.Now()).FirstStep()
	for name, h := range failed.Hosts {
		var checked []engine.Finding
		if again := d.check.Hosts[name]; again != nil {
			checked = again.Findings
		}
		h.Findings = slices.Clone(h.Findings) // The events of the run share them.
		for i, f := range h.Findings {
			switch same := slices.IndexFunc(checked, func(other engine.Finding) bool { return other.What == f.What }); {
			case same >= 0:
				h.Findings[i] = checked[same]
			case advisesRun(f) && first.HasCommand():
				h.Findings[i] = f.After(first)
			}
		}
	}
}

// advisesRun reports whether the fix for a finding is a run on the masters.
func advisesRun(f engine.Finding) bool {
	fix := f.Advised()
	return fix.Verb == advice.VerbRun && !fix.Runs(advice.Kubelets)
}

func anyAdvisesRun(rep *engine.Report) bool {
	return slices.ContainsFunc(rep.Order, func(name string) bool { return slices.ContainsFunc(rep.Hosts[name].Findings, advisesRun) })
}

// lines returns the advice with the flags of a scope.
func (d diagnosis) lines(scope advice.Scope) (list []string) {
	for _, a := range d.next {
		list = append(list, scope.Complete(a).String())
	}
	return list
}

// diagnose finds out what to do after a run or a plan has failed. A step sees only its own host. So if its error
// blames the state of the cluster, by naming a command, the cluster is checked, and the advice is the first step
// of that check. If the check knows nothing better, it is the commands that the error names. The cluster is also
// checked if a finding advises a run, so that this advice can be corrected.
func (j *Job) diagnose(ctx context.Context, r *Result) (d diagnosis) {
	isSecondTry := r.Origin.Resumes != "" || r.Origin.Undoes != ""
	hasFailed := r.Outcome == Failed || r.Outcome == Manual
	if !hasFailed || r.Err == nil {
		return d
	}
	named := slices.DeleteFunc(advice.Quoted(r.Err.Error()), func(a advice.Advice) bool {
		return a.Verb == advice.VerbRun && !slices.Contains(playbooks.Names(), a.Playbook)
	})
	needsFirstStep := len(named) > 0 || isSecondTry
	if needsFirstStep || anyAdvisesRun(r.Report) {
		d.check = j.checkAfter(ctx, r.Report)
	}
	if d.check != nil {
		d.hosts = status.Of(d.check, j.origin.Invocation, time.Now()).Hosts
		j.reportStopped(d.check, j.runsAfter(r.Report.Run.ID, r.Report.Outcome))
		first := overview.New(d.check, time.Now()).FirstStep()
		isOwnResume := first.Run == r.Report.Run.ID // Every run that has left changes says how to resume it.
		isNews := first.HasCommand() && !isOwnResume && !j.repeats(first)
		blocksRuns := first.Runs(advice.Restore, advice.Recover) || first.Limit != ""
		if isNews && (needsFirstStep || blocksRuns) {
			first = j.wayBack(r.Report).turn(first)
			d.next = []advice.Advice{first.After(cmp.Or(first.Text, display.Message("first")))}
			return d
		}
	}
	if r.Outcome == Manual && !isSecondTry { // The commands that the error names have to wait for the resume.
		return d
	}
	for _, a := range named {
		if j.Scope().Complete(a) != a { // Without flags, the error has the whole command.
			d.next = append(d.next, a.After(display.Message("for these hosts")))
		}
	}
	return d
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

// checkAfter checks the cluster on which a shipped playbook has failed. It returns nil if that is not possible, or
// would have to wait for a host that cannot be reached.
func (j *Job) checkAfter(ctx context.Context, failed *engine.Report) *engine.Report {
	playbook := j.origin.Invocation.Playbook
	isUnreachable := func(name string) bool { return failed.Hosts[name].Unreachable }
	if playbook == checkPlaybook || !slices.Contains(playbooks.Names(), playbook) || slices.ContainsFunc(failed.Order, isUnreachable) {
		return nil
	}
	o := j.cluster.opt
	settings := sharedSettings(checkPlaybook, advice.Settings{Overlays: o.Overlays, Vars: o.Vars, Set: o.Set})
	o.Overlays, o.Vars, o.Set = settings.Overlays, settings.Vars, settings.Set
	o.Limit = j.Scope().Without
	o.SignKey = ""
	o.Notices = io.Discard
	check, err := j.cluster.with(o).Load(ctx, checkPlaybook)
	if err != nil {
		return nil
	}
	r, err := check.Check(ctx, "", Control{})
	if err != nil || r.Outcome == Interrupted {
		return nil
	}
	return r.Report
}

// runsAfter returns all runs as they will be when the one with an ID has written its last event.
func (j *Job) runsAfter(id string, outcome engine.Outcome) history.Runs {
	runs, _ := j.cluster.runs().Runs() // 'certbook status' names logs that cannot be read
	for _, r := range runs {
		if r.ID == id {
			r.Running = false
			r.Finished = time.Now()
			r.Outcome = outcome
		}
	}
	return runs
}

// excludedMasters returns how many masters of the inventory Limit leaves out.
func (j *Job) excludedMasters() (n int) {
	if j.cluster.opt.Limit == "" {
		return 0
	}
	selected := j.docs.inventory.Select(j.cluster.opt.Selection(), &schema.Diagnostics{}) // compiling reports errors
	masters, _ := j.docs.inventory.Members("masters")
	for _, name := range masters {
		if !slices.Contains(selected, name) {
			n++
		}
	}
	return n
}
