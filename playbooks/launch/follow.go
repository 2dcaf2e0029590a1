package launch

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"certbook/schema/advice"
	"certbook/schema/display"
)

// This file prepares the jobs that another one advises.

// Follow prepares the command that some advice names, for the hosts and with the settings of this job. The advice is to
// check, to run a playbook, or to resume a run.
func (j *Job) Follow(ctx context.Context, a advice.Advice) (*Job, error) {
	if a.Verb == advice.VerbResume {
		return j.cluster.Resume(ctx, a.Run)
	}
	return j.loadAdvised(ctx, a, j.cluster.opt)
}

// loadAdvised loads the check or the run that some advice names. It changes the options as that command would.
func (j *Job) loadAdvised(ctx context.Context, a advice.Advice, o Options) (*Job, error) {
	if a.Verb == advice.VerbCheck {
		a.Playbook = checkPlaybook
		o.SignKey = ""
		o.Notices = io.Discard
	}
	scope := j.adviser().TypedScope()
	settings := scope.SettingsFor(a)
	if a.Verb == advice.VerbRun {
		o.SiteOverlays = slices.Concat(o.SiteOverlays, j.leftOut(a, settings))
	}
	o.Overlays, o.Vars = settings.Overlays, settings.Vars
	o.Set = slices.Concat(settings.Set, j.setForWork(a), a.Set.List())
	o.Masters = cmp.Or(a.Masters, o.Masters)
	o.BreakLock = o.BreakLock || a.BreakLock
	switch {
	case strings.HasPrefix(a.Limit, "!"):
		o.Limit = strings.TrimPrefix(o.Limit+","+a.Limit, ",")
	case a.Limit != "":
		o.Limit = strings.TrimSuffix(a.Limit+","+scope.Without, ",")
	}
	advised, err := j.cluster.with(o).Load(ctx, cmp.Or(settings.Copy, a.Playbook))
	if err == nil && a.Verb == advice.VerbCheck && j.restraints != nil { // A check takes only the variables that it declares.
		advised.restraints = j.restraints
	}
	return advised, err
}

// setForWork returns the variables that an advised run only takes from this job if it is a part of the same work.
func (j *Job) setForWork(run advice.Advice) []string {
	fitting := j.adviser().TypedScope().Settings(cmp.Or(run.Playbook, advice.Renew)).Set
	return slices.Concat(advice.Lasting(fitting, advice.ForWork), advice.Lasting(j.cluster.opt.Set, advice.Permission))
}

// leftOut returns the overlays of this job that an advised run cannot take with -f. It takes them as if the inventory
// named them, so that it keeps their guards or says why not. A recovery skips those anyway, and no overlay may stand in
// its way. The files that are left out altogether are named.
func (j *Job) leftOut(run advice.Advice, kept advice.Settings) (overlays []string) {
	o := j.cluster.opt
	for _, file := range slices.Concat(o.Overlays, o.Vars) {
		switch {
		case slices.Contains(kept.Overlays, file), slices.Contains(kept.Vars, file):
		case slices.Contains(o.Overlays, file) && run.Playbook != advice.Recover:
			overlays = append(overlays, file)
		default:
			j.cluster.noticeOnce(display.Message("warning: %s", display.Message("%s does not fit the playbook %s, which runs without it", file, run.Playbook)))
		}
	}
	return overlays
}
