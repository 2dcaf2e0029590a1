package certs

import (
	"time"

	"certbook/actions/kube"
)

const (
	day         = 24 * time.Hour
	usualBefore = 30 * day
)

// notice returns how long before its end somebody should renew a certificate. That is before, unless a
// daily timer would miss so short a time. A certificate that was made to be renewed more often gets
// the usual share of its life.
func notice(f kube.Found, before time.Duration) time.Duration {
	const share = 12 // a month of a year
	switch start, end := f.Validity(); {
	case before >= day:
		return before
	case end.Sub(start) > usualBefore:
		return usualBefore
	default:
		return max(before, end.Sub(start)/share)
	}
}

// nextDue returns when a run next has something to do, or zero if never. That is never after the end of
// a certificate in use, except of those that the kubelet renews by itself.
func nextDue(found []kube.Found, before time.Duration) time.Time {
	first := time.Time{}
	for _, f := range found {
		foreign := f.RenewedBy == kube.ByIssuer && !f.External
		if f.Leaf() == nil || f.Unused || f.Harmless || f.RenewedBy == kube.ByKubelet && !f.External || foreign && len(f.Consumers) == 0 {
			continue
		}
		_, due := f.Validity()
		if !foreign { // whose issuer may renew it much later
			due = due.Add(-notice(f, before))
		}
		if first.IsZero() || due.Before(first) {
			first = due
		}
	}
	return first
}
