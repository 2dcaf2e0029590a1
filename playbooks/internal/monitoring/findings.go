package monitoring

import (
	"slices"

	"certbook/actions/gate"
	"certbook/engine"
	"certbook/schema/display"
)

// HasUrgentFinding reports whether a certificate will expire before a gate opens.
func HasUrgentFinding(rep *engine.Report) bool {
	for _, host := range rep.Hosts {
		if slices.ContainsFunc(host.Findings, func(f engine.Finding) bool { return f.Urgent }) {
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
