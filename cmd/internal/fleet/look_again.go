package fleet

import (
	"time"

	"certbook/actions/kube"
)

// A rollout can wait for weeks, in a halt or for an approval. Meanwhile a cluster may reach its last days, or somebody
// may renew it alone. So each command and each schedule that finds such a rollout has it look at its clusters again.

// LookAgain schedules a look at the clusters that still wait for their change, and at the changed ones that end soon.
// It gives no failed cluster another try.
func (r *Rollout) LookAgain(now time.Time) {
	r.queues = nil
	for i := range r.Members {
		m := &r.Members[i]
		endsSoon := !m.Expires.IsZero() && m.Expires.Before(now.Add(kube.LastDays))
		switch {
		case m.Running, m.Failed, m.Inherited, m.Outside, m.KeepsTurn:
		case !m.Changed, m.Step == Done && endsSoon:
			keepsTurn := m.Step == Run
			m.schedule(Look, time.Time{})
			m.KeepsTurn = keepsTurn
		}
	}
}

// recordDates ends a look that only renews the dates of a cluster, and reports whether it was one.
//
// A changed cluster is not changed twice. One that was waiting for its run goes on waiting, unless it is no longer
// due. It keeps its plan, because nobody may have seen the new one. And it holds the later waves, even if its window
// is closed just now.
func (m *Member) recordDates(result Result) bool {
	switch {
	case m.Step != Look:
		return false
	case m.Changed:
		m.Step = Done
	case m.KeepsTurn && result.Outcome != NotDue:
		m.Step, m.KeepsTurn = Run, false
	default:
		return false
	}
	if !result.Expires.IsZero() {
		m.Expires, m.LastDays = result.Expires, result.LastDays
	}
	if m.Step == Run && result.Outcome == Due {
		m.UnhealthyBefore = result.UnhealthyBefore
	}
	m.Running = false
	m.Tasks++
	return true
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
