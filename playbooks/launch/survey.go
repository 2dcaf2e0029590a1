package launch

import (
	"cmp"
	"context"
	"time"

	"certbook/engine"
	"certbook/playbooks/internal/nextstep"
	"certbook/playbooks/status/overview"
)

// survey is what is known of a cluster after a run or a dry run, besides the report of that. Each report may be nil.
type survey struct {
	time      time.Time
	isOfTimer bool // A timer or a rollout has started the job, so the result must tell what is urgent.

	check          *engine.Report // It has followed a run that does not know the state of the cluster.
	afterSiteSteps *engine.Report // It shows what the processes hold after the site's steps.
	beyondLimit    *engine.Report // It has the masters that --limit leaves out of a check.
	behindGates    *engine.Report // It has the hosts that a closed gate may have kept the run from reading.

	lastKnown []overview.HostCheck // The status had these hosts. It is only set with isOfTimer.
}

// survey reads what the steps of a playbook have not seen. The workers and the hosts of etcd are added to the report.
func (j *Job) survey(ctx context.Context, rep *engine.Report, origin engine.Origin, m mode, ctl Control) survey {
	if ctl.Workers {
		j.addWorkers(ctx, rep, m, ctl.Stop)
	}
	if ctl.Workers || j.isCheck() {
		j.addEtcdHosts(ctx, rep, m, ctl)
		j.cluster.reportHeldEtcd(rep)
	} else if !m.dryRun {
		j.addReadableEtcdHosts(ctx, rep, m, ctl)
	}
	j.cluster.seen.Store(rep)
	if !m.dryRun || m.isPlan {
		j.adviser().WarnOfWorkers(rep, j.Workers())
	}
	if !m.dryRun {
		nextstep.ReportMissedCleanups(rep, m.missed)
	}

	s := survey{isOfTimer: j.isUnattended(m)}
	if m.beyondLimit != nil {
		s.beyondLimit = m.beyondLimit()
		j.warnOfUnread(s.beyondLimit)
	}
	soFar := newResult(rep, origin)
	if !m.withoutAdvice {
		s.check = j.checkAfterRun(ctx, soFar, m, ctl)
	}
	if s.isOfTimer && !m.dryRun {
		s.afterSiteSteps = j.checkAfterSiteSteps(ctx, soFar, s.check, m, ctl)
		s.behindGates = m.precheck
		if soFar.hasClosedGate() || soFar.Outcome == Waiting {
			s.behindGates = cmp.Or(j.checkIfDatesAreUnknown(ctx, soFar, m, ctl), m.precheck)
		}
	}
	if s.isOfTimer {
		known, _ := j.adviser().Recognize(rep, nil)
		s.lastKnown = known.Hosts
	}
	s.time = time.Now()
	return s
}
