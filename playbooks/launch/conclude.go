package launch

import (
	"context"
	"errors"
	"slices"

	"certbook/actions/status"
	"certbook/engine"
	"certbook/playbooks/internal/monitoring"
	"certbook/playbooks/internal/nextstep"
)

// This file hands the end of a run to the package monitoring.

// conclusion is what was found out and sent at the end of a run.
type conclusion struct {
	aftermath  nextstep.Aftermath
	sent       monitoring.Sent
	unfinished []string // lines about the operations that other runs have left open
}

// concludeRun checks the cluster if a run has failed, and publishes the result.
func (j *Job) concludeRun(ctx context.Context, r *Result, m mode) *conclusion {
	rep := r.Report
	end := &conclusion{aftermath: j.checkAfterFailure(ctx, r, m)}
	triesAgain := m.unattended && engine.IsLocked(rep.Err)
	if j.skipsStatus || triesAgain {
		return end
	}
	found := j.adviser().Status(rep, end.aftermath)
	refusedByLock := hostsWhere(rep, func(h *engine.HostReport) bool { return errors.As(h.Err, new(*engine.AbandonedError)) })
	j.findAbandoned(ctx, &found, refusedByLock)
	end.sent = j.publish(ctx, &found, rep.Run.ID)
	if rep.Outcome == engine.OutcomeOK { // A failure has advice of its own.
		end.unfinished = found.Open(rep.Run.ID)
	}
	return end
}

// hostsWhere returns the hosts of a report for which a condition holds, in their order.
func hostsWhere(rep *engine.Report, holds func(*engine.HostReport) bool) []string {
	return slices.DeleteFunc(slices.Clone(rep.Order), func(name string) bool { return !holds(rep.Hosts[name]) })
}

// findOverdue reports the renewals that a timer has postponed for too long. A rollout is exempt, because it holds
// clusters back on purpose and has alerts of its own.
func (j *Job) findOverdue(rep *engine.Report, m mode) {
	if m.unattended && j.cluster.opt.Fleet == "" {
		monitoring.FindOverdue(rep)
	}
}

// publish records and sends what the run or check with an ID has found, and which operations are unfinished after it.
func (j *Job) publish(ctx context.Context, found *status.Cluster, id string) monitoring.Sent {
	c := j.cluster
	found.SetUnfinished(c.runsAfter(id, found.Outcome).Open(), RunDirFlag(c.opt.RunDir))
	return c.publisher().Publish(ctx, found, id)
}

// NotStarted tells the channels that an unattended run could not even begin, as when a document has
// a mistake. That happens again every time, so the message is not kept.
func (c *Cluster) NotStarted(ctx context.Context, reason error) {
	c.publisher().NotStarted(ctx, &engine.Invocation{Cluster: c.opt.Name, Inventory: c.opt.Inventory}, reason)
}

func (c *Cluster) publisher() monitoring.Publisher {
	return monitoring.Publisher{RunDir: c.opt.RunDir, Metrics: c.opt.Metrics, Channels: c.opt.Notify, Notices: c.opt.Notices}
}
