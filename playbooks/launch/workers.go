package launch

import (
	"cmp"
	"context"
	"slices"

	"certbook/actions/certs"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// Among hundreds of workers one is always down, and many sites allow no login on them. So they are not hosts of the
// run, which would fail without them. They are checked afterwards, and added to its report.

// isCheck reports whether the job runs the playbook check, which reads the same hosts as 'certbook check'.
func (j *Job) isCheck() bool { return j.BasedOn() == checkPlaybook }

// addWorkers checks those workers of the inventory that a report lacks, and adds them to it. A worker that cannot be
// checked is only named.
func (j *Job) addWorkers(ctx context.Context, rep *engine.Report, stop <-chan struct{}) {
	master, dueWithin := firstChecked(rep)
	selected := j.docs.inventory.Select(j.docs.limit, &schema.Diagnostics{})
	workers := slices.DeleteFunc(j.Workers(), func(name string) bool {
		_, isSelected := slices.BinarySearch(selected, name)
		return !isSelected || rep.Hosts[name] != nil
	})
	if master == "" || len(workers) == 0 || rep.Outcome == engine.OutcomeInterrupted {
		return
	}
	checked, err := j.checkWorkers(ctx, workers, dueWithin, stop)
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

// checkWorkers plans the shipped playbook check for some workers. Overlays are left out, because they were written
// for masters.
func (j *Job) checkWorkers(ctx context.Context, workers []string, dueWithin string, stop <-chan struct{}) (*engine.Report, error) {
	playbook, err := ReadPlaybook("check")
	if err != nil {
		return nil, err
	}
	playbook.Plays[0].Hosts = nil
	for _, name := range workers {
		playbook.Plays[0].Hosts = append(playbook.Plays[0].Hosts, schema.Text{Value: name})
	}
	docs := &loaded{
		playbook: playbook, inventory: j.docs.inventory, plugins: j.docs.plugins, declared: func(string) bool { return true },
	}
	// The masters' threshold applies, unless the inventory gives a worker its own and the command does not override that.
	threshold := playbook.Vars["renew_before"]
	threshold.Default = schema.Literal(dueWithin, "--warn")
	playbook.Vars["renew_before"] = threshold
	if _, isSet := j.docs.set["renew_before"]; isSet {
		docs.set = map[string]schema.Value{"renew_before": threshold.Default}
	}
	plan, err := docs.compile(j.actions(), "", true)
	if err != nil {
		return nil, err
	}
	return j.execute(ctx, plan, nil, Control{Stop: stop}, func(engine.Event) error { return nil }).Report, nil
}
