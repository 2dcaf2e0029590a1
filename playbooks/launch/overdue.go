package launch

import (
	"slices"
	"time"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// A postponed run counts as a success, because a later one will do its work. But if the scheduler never starts inside
// the window, or nobody ever gives the approval, every later run is postponed too.

// lastDays is how long before an expiry a postponed run stops counting as a success.
const lastDays = 10 * 24 * time.Hour

const overdueCode = "postponed-too-long"

// findOverdue adds an urgent finding for each host on which an unattended run has postponed a renewal in the last
// days of a certificate. A rollout is exempt, because it holds clusters back on purpose and has alerts of its own.
func (j *Job) findOverdue(rep *engine.Report) {
	if !j.unattended || j.cluster.opt.Fleet != "" || len(rep.Postponed()) == 0 {
		return
	}
	now := time.Now()
	isOverdue := func(c certs.Certificate) bool {
		end, err := time.Parse(time.RFC3339, c.NotAfter)
		isDue := c.State == string(kube.Due) || c.State == string(kube.Expired)
		return err == nil && isDue && end.Sub(now) < lastDays
	}
	for _, found := range overview.New(rep, now).Hosts {
		host := rep.Hosts[found.Host]
		if found.Expiry == nil || hasUrgentFinding(host) || !slices.ContainsFunc(found.Expiry.Certificates, isOverdue) {
			continue
		}
		host.Findings = append(slices.Clip(host.Findings), engine.Finding{
			Code:   overdueCode,
			What:   display.Message("the renewal was postponed, although certificates have less than %s left", display.Duration(lastDays)),
			Cure:   display.Message("make sure that a run starts in time and is not postponed, or renew by hand"),
			Urgent: true,
		})
	}
}

func hasUrgentFinding(host *engine.HostReport) bool {
	return slices.ContainsFunc(host.Findings, func(f engine.Finding) bool { return f.Urgent })
}

// isUrgent reports whether an unattended run must not count as a success: a certificate will expire unless a person
// acts, or the message that would tell that person about anything has not arrived.
func isUrgent(rep *engine.Report, sent []engine.Event) bool {
	for _, host := range rep.Hosts {
		if hasUrgentFinding(host) {
			return true
		}
	}
	return slices.ContainsFunc(sent, undelivered)
}
