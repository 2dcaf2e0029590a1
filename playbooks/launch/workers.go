package launch

import (
	"cmp"
	"context"
	"slices"

	"certbook/actions/certs"
	"certbook/engine"
	"certbook/playbooks/internal/documents"
	"certbook/schema/display"
)

// Among hundreds of workers one is always down, and many sites allow no login on them. So they are not hosts of the
// run, which would fail without them. They are checked afterwards, and added to its report.

// Workers returns the workers of the inventory that are no masters.
func (j *Job) Workers() []string { return j.docs.Workers() }

// addWorkers checks those workers of the inventory that a report lacks, and adds them to it. A worker that cannot be
// checked is only named.
func (j *Job) addWorkers(ctx context.Context, rep *engine.Report, m mode, stop <-chan struct{}) {
	master, dueWithin := firstChecked(rep)
	workers := slices.DeleteFunc(j.docs.SelectedWorkers(), func(name string) bool { return rep.Hosts[name] != nil })
	if master == "" || len(workers) == 0 || rep.Outcome == engine.OutcomeInterrupted {
		return
	}
	checked, err := j.checkHosts(certs.WithMasters(ctx, rep), workers, dueWithin, m, stop)
	unchecked := map[string]string{}
	for _, name := range workers {
		if problem := cmp.Or(err, workerProblem(checked, name)); problem != nil {
			unchecked[name] = display.Line(problem.Error())
			continue
		}
		rep.Order = append(slices.Clip(rep.Order), name)
		rep.Hosts[name] = checked.Hosts[name]
		rep.Steps[name] = checked.Steps[name]
	}
	if len(unchecked) > 0 {
		rep.Hosts[master].UncheckedWorkers = unchecked
	}
}

// firstChecked returns the first host whose certificates a run has checked, and within which time they counted as due.
func firstChecked(rep *engine.Report) (host, dueWithin string) {
	for _, name := range rep.Order {
		for _, step := range rep.Steps[name] {
			if expiry, ok := step.Outputs.(certs.Expiry); ok {
				return name, expiry.DueWithin
			}
		}
	}
	return "", ""
}

// workerProblem returns why the check of the workers has no result for one of them, or nil.
func workerProblem(rep *engine.Report, name string) error {
	if rep == nil || rep.Hosts[name] == nil {
		return ErrInterrupted
	}
	if err := rep.Hosts[name].Err; err != nil || len(rep.Steps[name]) > 0 {
		return err
	}
	return ErrInterrupted
}

// checkHosts checks some hosts beside those of a run or a dry run in a mode.
func (j *Job) checkHosts(ctx context.Context, hosts []string, dueWithin string, m mode, stop <-chan struct{}) (*engine.Report, error) {
	docs, err := j.documents(m).CheckOfWorkers(hosts, dueWithin)
	if err != nil {
		return nil, err
	}
	check := mode{dryRun: true, addsHosts: true, unattended: m.unattended, mayBeOff: m.mayBeOff, follows: m.follows}
	plan, err := docs.Compile(docs.Actions(j.actionContext(check)), documents.NewDryRun())
	if err != nil {
		return nil, err
	}
	return j.dryRun(ctx, plan, check, Control{Stop: stop, Undiagnosed: true}, noLog).Report, nil
}
