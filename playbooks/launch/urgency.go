package launch

import (
	"time"

	"certbook/actions/certs/overview"
	"certbook/engine"
	"certbook/playbooks/internal/monitoring"
)

// Nobody reads the result of a timer that succeeds. This file says when one must not, although nothing has failed.

// findLastDays gives the result of a timer or a rollout the certificates that it leaves in their last days. A gate may
// have ended it before it has read all hosts, so the others are taken from a dry run, which may be nil.
func (j *Job) findLastDays(r *Result, m mode, dryRun *engine.Report) {
	if !j.isUnattended(m) {
		return
	}
	if len(hostsWhere(r.Report, func(h *engine.HostReport) bool { return h.Outdated })) > 0 {
		dryRun = nil // Its certificates may have been replaced since.
	}
	lastKnown := func() []overview.HostCheck {
		known, _ := j.adviser().Recognize(r.Report, nil)
		return known.Hosts
	}
	r.LastDays = overview.LastDays(time.Now(), lastKnown, r.afterSiteSteps, r.Report, r.check, dryRun)
}

// setUrgency marks the result of an unattended run that must not count as a success: a certificate will expire unless
// a person acts, or the status, the metrics or the messages that would tell that person about anything have failed.
func (j *Job) setUrgency(r *Result, sent monitoring.Sent) {
	rolloutMayRenew := j.cluster.opt.Fleet != "" && len(r.Report.Holds()) == 0 // The fleet decides when that has ended.
	isTooLate := r.LastDays != "" && !rolloutMayRenew
	r.Urgent = isTooLate || monitoring.HasUrgentFinding(r.Report) || sent.HasFailed
	if r.Urgent || r.Unfinished != nil {
		r.Attention = true
	}
}
