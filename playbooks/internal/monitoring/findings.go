package monitoring

import (
	"slices"
	"time"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/actions/gate"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// A run that is held back is no failure, because a later one will do its work. But if the scheduler never starts inside
// the window, or nobody ever gives the approval, every later run is held back too.

const overdueCode = "postponed-too-long"

// FindOverdue adds an urgent finding for each host whose certificates are in their last days, if an unattended run is
// held back. read is the report that has the certificates: that of the run, or of a dry run that has passed its gates.
func FindOverdue(rep, read *engine.Report) {
	if len(rep.Holds()) == 0 {
		return
	}
	overdue := engine.Finding{
		Code:   overdueCode,
		What:   display.Message("the renewal was postponed, although certificates have less than %s left", display.Duration(kube.LastDays)),
		Cure:   display.Message("make sure that a run starts in time and is not postponed, or renew by hand"),
		Urgent: true,
	}
	if rep.IsWaiting() {
		overdue.What = display.Message("the renewal still waits for you, although certificates have less than %s left", display.Duration(kube.LastDays))
		overdue.Cure = display.Message("do what the run asks for, and start it again")
	}
	now := time.Now()
	// The user has chosen not to renew the others yet, so no gate holds them back.
	isNotDue := func(c certs.Certificate) bool { return c.State != string(kube.Due) && c.State != string(kube.Expired) }
	for _, found := range overview.New(read, now).Hosts {
		host := rep.Hosts[found.Host]
		if host == nil || found.Expiry == nil || hasUrgentFinding(host) {
			continue
		}
		due := certs.Expiry{Certificates: slices.DeleteFunc(slices.Clone(found.Expiry.Certificates), isNotDue)}
		if names, _ := due.TooLateAt(now.Add(kube.LastDays)); names != nil {
			host.Findings = append(slices.Clip(host.Findings), overdue)
		}
	}
}

func hasUrgentFinding(host *engine.HostReport) bool {
	return slices.ContainsFunc(host.Findings, func(f engine.Finding) bool { return f.Urgent })
}

// HasUrgentFinding reports whether a certificate will expire unless a person acts.
func HasUrgentFinding(rep *engine.Report) bool {
	for _, host := range rep.Hosts {
		if hasUrgentFinding(host) {
			return true
		}
	}
	return false
}

// FindNoKubectl adds a finding for the hosts of a dry run that could not lock the cluster without kubectl, and reports
// whether there are any. Otherwise nobody would know until something is due.
func FindNoKubectl(rep *engine.Report) (found bool) {
	if gate.Unlocked(rep) == "" {
		return false
	}
	lacksKubectl := func(s *engine.StepReport) bool {
		lock, _ := s.Outputs.(gate.ClusterLock)
		return lock.NoKubectl
	}
	for name, steps := range rep.Steps {
		if slices.ContainsFunc(steps, lacksKubectl) {
			found = true
			rep.Hosts[name].Findings = append(rep.Hosts[name].Findings, engine.Finding{
				What: display.Message("there is no kubectl to lock the cluster, so a timer will renew nothing"),
				Cure: display.Message("install kubectl in /usr/bin or /usr/local/bin"),
			})
		}
	}
	return found
}
