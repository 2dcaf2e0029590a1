package certs

import (
	"time"

	"certbook/actions/kube"
)

const (
	day = 24 * time.Hour

	// defaultBefore is the default of the argument before.
	defaultBefore = 30 * day
)

// leadTime returns how long before its end somebody should renew a certificate. That is the argument before, unless
// before is so short that a daily timer would miss it.
func leadTime(f kube.Found, before time.Duration) time.Duration {
	if before >= day {
		return before
	}
	start, end := f.Validity()
	lifetime := end.Sub(start)
	if lifetime > defaultBefore {
		return defaultBefore
	}
	// A short-lived certificate is meant to be renewed often. It gets the same share of its lifetime as a month is of a year.
	return max(before, lifetime/12)
}

// nextDue returns when a run next has something to do, or zero if never. That is never after the end of
// a certificate in use, except of those that the kubelet renews by itself.
func nextDue(found []kube.Found, before time.Duration) time.Time {
	var first time.Time
	for _, f := range found {
		due, exists := dueTime(f, before)
		if exists && isSooner(due, first) {
			first = due
		}
	}
	return first
}

// dueTime returns when a run has to renew or report a certificate. exists is false if no run ever has to.
func dueTime(f kube.Found, before time.Duration) (_ time.Time, exists bool) {
	kubeletRenews := f.RenewedBy == kube.ByKubelet && !f.External
	if !expiryMatters(f) || kubeletRenews {
		return time.Time{}, false
	}
	_, end := f.Validity()
	anotherProgramRenews := f.RenewedBy == kube.ByIssuer && !f.External
	if anotherProgramRenews { // A run can only report it, which matters if the certificate is in use.
		return end.Add(-f.DueThreshold(leadTime(f, before))), len(f.Consumers) > 0
	}
	return end.Add(-leadTime(f, before)), true
}

// expiryMatters reports whether a certificate can be read, and something may fail when it expires.
func expiryMatters(f kube.Found) bool {
	return f.Leaf() != nil && !f.Harmless && !f.Unused
}

// isSooner reports whether due comes before the first time found so far, which is zero if there is none.
func isSooner(due, first time.Time) bool { return first.IsZero() || due.Before(first) }
