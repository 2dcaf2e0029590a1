package launch

import (
	"context"
	"fmt"
	"slices"

	"certbook/actions/gate"
	"certbook/engine"
	"certbook/schema/display"
)

// toRecover returns the masters of the inventory if the variable auto_recover is true for all of them.
func (j *Job) toRecover() (masters []string) {
	plan, err := j.Compile()
	if err != nil {
		return nil
	}
	for name, host := range plan.Hosts {
		if !slices.Contains(host.Groups, "masters") {
			continue
		}
		if allowed, _ := host.Vars["auto_recover"].(bool); !allowed {
			return nil
		}
		masters = append(masters, name)
	}
	return masters
}

// recovering reports whether this is a recovery that may start unattended, without the cluster's
// lock. It locks every master instead.
func (j *Job) recovering(rep *engine.Report) bool {
	return j.BasedOn() == "recover" && gate.Recoverable(rep, j.toRecover())
}

// recovery returns the job that an unattended renewal runs in its own place, given its plan, or nil.
// If the documents do not fit that job, it says so at once, and not only when the cluster is down.
func (j *Job) recovery(ctx context.Context, plan *Result) *Job {
	if j.BasedOn() != "renew" || j.toRecover() == nil {
		return nil
	}
	other, err := j.cluster.Load(ctx, "recover")
	if err == nil {
		_, err = other.Compile()
	}
	if err != nil {
		fmt.Fprintf(j.cluster.opt.Notices, "warning: %s\n", display.Message("auto_recover has no effect; mark what only fits the playbook renew with optional: true: %s", display.Text(err.Error())))
		return nil
	}
	if plan.Outcome != Due && plan.Outcome != Failed || !gate.Recoverable(plan.Report, j.toRecover()) {
		return nil
	}
	other.unattended = true
	return other
}
