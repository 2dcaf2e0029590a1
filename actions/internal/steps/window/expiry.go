package window

import (
	"slices"
	"time"

	"certbook/actions/certs"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// expiringBefore returns a finding if certificates of a host expire before the window opens. Its text
// is the same every day, so that a timer does not take it for news.
func expiringBefore(expiry certs.Expiry, opens time.Time) []engine.Finding {
	var names []string
	first := opens
	for _, c := range expiry.Certificates {
		end, err := time.Parse(time.RFC3339, c.NotAfter)
		if err != nil || end.After(opens) || !needsRenewal(c) {
			continue
		}
		names = append(names, c.Name)
		if end.Before(first) {
			first = end
		}
	}
	if names == nil {
		return nil
	}
	const mostNames = 3
	return []engine.Finding{{
		What: display.Message("the maintenance window opens only on %s, but certificates expire before then, the first on %s: %s",
			opens.UTC().Format(openingLayout), first.UTC().Format(openingLayout), display.Names(names, mostNames)),
		Cure: display.Message("agree on an earlier time, and add it to the window or shorten the freeze"),

		Urgent: true,
	}}
}

// needsRenewal reports whether something fails when the certificate expires, unless a run renews it.
func needsRenewal(c certs.Certificate) bool {
	renewsItself := c.RenewedBy == kube.ByKubelet && !c.External
	onlyInMemory := c.RenewedBy == kube.ByRestart
	harmless := onlyInMemory && !slices.Contains(c.UsedBy, kube.APIServer)
	unusedAndForeign := c.RenewedBy == kube.ByIssuer && !c.External && len(c.UsedBy) == 0
	if kube.State(c.State) == kube.Unused || renewsItself {
		return false
	}
	return !harmless && !unusedAndForeign
}

// reportOtherHosts adds the finding for certificates that only check-expiry has read: those of hosts that wait
// for a window which was judged on another host, as with once, and the other certificates of a site.
func reportOtherHosts(rep *engine.Report) {
	var opens time.Time
	reported := map[string]bool{}
	for host, steps := range rep.Steps {
		for _, step := range steps {
			s, ok := step.Outputs.(state)
			if !ok {
				continue
			}
			reported[host] = reported[host] || s.TooLate
			if t, err := time.Parse(time.RFC3339, s.Opens); err == nil && step.Postponed != "" && t.After(opens) {
				opens = t
			}
		}
	}
	if opens.IsZero() {
		return
	}
	for host, steps := range rep.Steps {
		if expiry, ok := lastExpiry(steps); ok && !reported[host] {
			rep.Hosts[host].Findings = append(rep.Hosts[host].Findings, expiringBefore(expiry, opens)...)
		}
	}
}

// lastExpiry returns what check-expiry has last read on a host, unless a step has changed that since.
func lastExpiry(steps []*engine.StepReport) (certs.Expiry, bool) {
	for _, step := range slices.Backward(steps) {
		if expiry, ok := step.Outputs.(certs.Expiry); ok {
			return expiry, !step.Outdated
		}
	}
	return certs.Expiry{}, false
}
