package fleet

import (
	"time"

	"certbook/actions/kube"
)

// A rollout can wait for weeks, in a halt or for an approval. Meanwhile a cluster may reach its last days, or somebody
// may renew it alone. So each command and each schedule that finds such a rollout has it look at its clusters again.

// LookAgain schedules a look at the clusters that still wait for their change, and at the changed ones that end soon.
// It gives no failed cluster another try. An approval stays as long as its plan does.
func (r *Rollout) LookAgain(now time.Time) {
	if r.Version < versionWithFreshLooks {
		return
	}
	r.queues = nil
	for i := range r.Members {
		m := &r.Members[i]
		endsSoon := !m.Expires.IsZero() && m.Expires.Before(now.Add(kube.LastDays))
		switch {
		case m.Running, m.Failed, m.Inherited, m.Outside:
		case !m.Changed, m.Step == Done && endsSoon:
			m.schedule(Look, time.Time{})
		}
	}
}

// takeDates ends a look at a cluster that the rollout has changed. It does not change that cluster twice.
func (m *Member) takeDates(result Result) {
	if !result.Expires.IsZero() {
		m.Expires, m.LastDays = result.Expires, result.LastDays
	}
	m.Step, m.Running = Done, false
	m.Tasks++
}

// HasLastDays reports whether a cluster was found in its last days.
func (r *Rollout) HasLastDays() bool {
	for _, m := range r.Members {
		if m.LastDays {
			return true
		}
	}
	return false
}
