package launch

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"certbook/actions/access"
	"certbook/actions/certs/overview"
	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// The diagnosis decides what to advise. This file tells it what only the controller knows, and starts what it advises.

// checkPlaybook is the name of the playbook that 'certbook check' runs.
const checkPlaybook = "check"

// Diagnose adds to the result of a check what this machine knows: the user's own kubeconfig, and the operation that
// it has left unfinished on the cluster. The commands of the report's route get the flags of this job.
//
// If this job is not the check itself, it is the renewal of somebody who has asked for a repair.
func (j *Job) Diagnose(check *Result) {
	runs, _ := j.cluster.runs().Runs() // 'certbook status' names logs that cannot be read
	circumstances := status.Circumstances(runs, j.isOfCluster, j.Scope())
	circumstances.Retry = !j.isCheck()
	access.ReportOwn(check.Report, circumstances.Scope, time.Now())
	overview.Diagnose(check.Report, circumstances)
}

// Follow prepares the command that some advice names, for the hosts and with the settings of this job. The advice is to
// check, to run a playbook, or to resume a run.
func (j *Job) Follow(ctx context.Context, a advice.Advice) (*Job, error) {
	if a.Verb == advice.VerbResume {
		return j.cluster.Resume(ctx, a.Run)
	}
	o, scope := j.cluster.opt, j.Scope()
	if a.Verb == advice.VerbCheck {
		a.Playbook = checkPlaybook
		o.SignKey = ""
		o.Notices = io.Discard
	}
	settings := scope.SettingsFor(a)
	j.noticeLeftOut(a, settings)
	ignoresWindow := slices.DeleteFunc(slices.Clone(o.Set), func(s string) bool { return !strings.HasPrefix(s, ignoreWindow+"=") })
	o.Overlays, o.Vars = settings.Overlays, settings.Vars
	o.Set = slices.Concat(settings.Set, ignoresWindow, a.Set.List())
	o.Masters = cmp.Or(a.Masters, o.Masters)
	switch {
	case strings.HasPrefix(a.Limit, "!"):
		o.Limit = strings.TrimPrefix(o.Limit+","+a.Limit, ",")
	case a.Limit != "":
		o.Limit = strings.TrimSuffix(a.Limit+","+scope.Without, ",")
	}
	return j.cluster.with(o).Load(ctx, a.Playbook)
}

// noticeLeftOut names the files of this job that an advised run cannot use.
func (j *Job) noticeLeftOut(run advice.Advice, kept advice.Settings) {
	o := j.cluster.opt
	for _, file := range slices.Concat(o.Overlays, o.Vars) {
		isKept := slices.Contains(kept.Overlays, file) || slices.Contains(kept.Vars, file)
		if run.Verb == advice.VerbRun && !isKept {
			j.cluster.noticeOnce(display.Message("warning: %s", display.Message("%s does not fit the playbook %s, which runs without it", file, run.Playbook)))
		}
	}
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
