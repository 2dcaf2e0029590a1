package launch

import (
	"cmp"

	"certbook/actions/controller"
	"certbook/engine"
	"certbook/schema/display"
)

// keyDirectory returns the directory of --exchange.
func (j *Job) keyDirectory() controller.KeyDirectory {
	return controller.KeyDirectory(cmp.Or(j.cluster.opt.Exchange, DefaultExchange))
}

// hideKeysFromGit gives the directory of --exchange its .gitignore after a run, even if no step has fetched a file. It
// may have the keys of earlier runs, or get some later.
func (j *Job) hideKeysFromGit(plan *engine.Plan, isNew bool) {
	if j.isCheck() {
		return
	}
	dir := j.keyDirectory()
	for _, host := range plan.Hosts {
		if requests, _ := host.Vars["exchange"].(string); requests != "" && controller.Abs(plan.Run.Shell.Path(requests)) == controller.Abs(string(dir)) {
			return // It is the directory of the CSRs.
		}
	}
	if err := dir.HideFromGit(isNew); err != nil {
		j.warn(display.Message("cannot hide %s from Git: %v", string(dir), err))
	}
}
