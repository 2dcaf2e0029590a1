package fleet

import (
	"slices"
	"time"
)

// This file has the rule that does not depend on any record: a cluster is only changed while the clusters before
// it are healthy. A rollout on a machine that remembers nothing therefore stops where the last one has stopped.

// checksHealth reports whether the rollout follows that rule. A rollback does not, as it is what unhealthy clusters
// need. A rollout of an earlier release does not either, because Temporal replays it with this code.
func (r *Rollout) checksHealth() bool { return r.Version >= versionWithRechecks && r.Undo == "" }

// needsRecheck reports whether the rollout is done with a cluster, but does not know that it is healthy now.
func (m Member) needsRecheck() bool {
	doesNotAnswer := m.Outcome == Offline || m.Outcome == Absent
	return m.Step == Done && !m.Rechecked && !m.Failed && !doesNotAnswer
}

// needsRecheckInOwnWave is [Member.needsRecheck] for a change in the cluster's own wave. Such a change relies on the
// check that has followed the cluster's run, unless the cluster is the canary.
func (m Member) needsRecheckInOwnWave() bool {
	checkedAfterItsRun := m.Outcome == Healthy && !m.StandIn
	belongsToTheWave := !m.Outside || m.Unselected
	return m.needsRecheck() && belongsToTheWave && !checkedAfterItsRun
}

// awaitsRepair reports whether a cluster was unhealthy when it was found due, and has yet to be changed and checked.
// The playbook may be its repair, as for expired certificates, or an earlier attempt with that playbook has broken it.
// To find out which, the rollout changes it before the healthy clusters of its wave.
func (m Member) awaitsRepair() bool {
	isOnItsWay := m.Step == Run || m.Step == Verify && m.JustChanged
	return m.UnhealthyBefore && isOnItsWay && !m.Dismissed
}

// wasNeverChecked reports whether the rollout would end without any health check of a cluster that has its change.
func (m Member) wasNeverChecked() bool {
	hasTheChange := m.Outcome == NotDue || m.Outcome == Changed
	return m.needsRecheckInOwnWave() && !m.Outside && hasTheChange && m.Health == ""
}

// isPutOff reports whether a cluster could not take its turn, and nobody has decided to go on without it.
func (m Member) isPutOff() bool { return m.isTemporary() && !m.Failed && !m.Dismissed }

// healthIsUnknown reports whether the rollout could not find out how a cluster is.
func (m Member) healthIsUnknown() bool {
	if m.Failed || m.Dismissed {
		return false
	}
	recheckGotNoAnswer := m.Health == Offline
	putOffWithoutCheck := m.isPutOff() && m.Health != Healthy
	return recheckGotNoAnswer || putOffWithoutCheck
}

// mayChange reports whether the next cluster of a wave may be changed now. If the answer needs health checks, it schedules them.
func (r *Rollout) mayChange(wave int, halted bool) bool {
	if !r.checksHealth() {
		return true
	}
	q := r.queues
	earlier := q.waves[:wave]
	// In a halted rollout, the other clusters wait for the failed one that gets another try.
	earlierIsAtWork := !halted && slices.ContainsFunc(earlier, func(w waveQueue) bool { return w.holding > 0 })
	next := r.Members[q.waves[wave].ready.first()]
	waitsForRepair := q.waves[wave].awaitingRepair > 0 && !next.goesFirst()
	if earlierIsAtWork || waitsForRepair || r.waitsForCanary(wave) {
		return false
	}
	earlierIsUnchecked := slices.ContainsFunc(earlier, func(w waveQueue) bool { return w.uncheckedForLaterWaves > 0 })
	if earlierIsUnchecked || q.waves[wave].uncheckedForOwnWave > 0 {
		r.scheduleRechecks(func(m Member) bool {
			if m.Wave == wave {
				return m.needsRecheckInOwnWave()
			}
			return m.Wave < wave && m.needsRecheck()
		})
	}
	for w := range earlier {
		if r.mayBeOverBudget(w) {
			return false
		}
	}
	return q.rechecking == 0
}

// waitsForCanary reports whether no cluster has proven the change yet, and one before this wave may still do that.
func (r *Rollout) waitsForCanary(wave int) bool {
	q := r.queues
	return q.healthy == 0 && slices.ContainsFunc(q.waves[:wave], func(w waveQueue) bool { return w.putOff > 0 })
}

// mayBeOverBudget reports whether a wave would halt the rollout if its clusters of unknown health were unhealthy.
// The change may be why they do not answer.
func (r *Rollout) mayBeOverBudget(wave int) bool {
	w := r.queues.waves[wave]
	return w.unknown > 0 && w.failed+w.unknown > r.Waves[wave].MaxFailures
}

func (r *Rollout) scheduleRechecks(needed func(Member) bool) {
	for i, m := range r.Members {
		if needed(m) {
			r.update(i, func(m *Member) { m.Step = Recheck })
		}
	}
}

// recheckBeforeTheEnd keeps a rollout from calling itself complete because an earlier attempt has broken all that was due.
func (r *Rollout) recheckBeforeTheEnd() {
	q := r.queues
	nothingIsLeft := q.running+q.ahead+q.unproven == 0
	if r.checksHealth() && nothingIsLeft && q.neverChecked > 0 {
		r.scheduleRechecks(Member.wasNeverChecked)
	}
}

// expireRechecks makes the next change wait for new health checks. A check counts until the next wave opens, or
// until the rollout pauses for a soak, a retry or a person.
func (r *Rollout) expireRechecks() {
	if r.index().rechecked == 0 {
		return
	}
	for i, m := range r.Members {
		if m.Rechecked && m.Step == Done {
			r.update(i, func(m *Member) { m.Rechecked = false })
		}
	}
}

// recordRecheck notes the result of a recheck. What the playbook has done or found on the cluster stays as it is.
func (r *Rollout) recordRecheck(m *Member, result Result, now time.Time) {
	m.Step, m.Running, m.After = Done, false, time.Time{}
	m.Tasks++
	m.Rechecked = true
	if r.ignoresRecheck(*m, result, now) {
		return
	}
	switch outcome := result.Outcome; {
	case outcome == Healthy, outcome == NoKubernetes:
		m.Health = outcome
	case outcome.FailsHealthCheck():
		m.Health = Unhealthy
		m.Failed = !m.Dismissed
		if !m.Changed {
			m.Budget = r.budget(*m)
		}
	case outcome == Undone:
		m.Result = Result{Outcome: Undone}
		m.Health = ""
		m.Changed = false
		m.Failed, m.RolledBack = true, true
	default:
		m.Health = Offline
		if m.Tries < r.Retries && !m.Dismissed {
			m.Step, m.After = Recheck, now.Add(r.RetryAfter)
			m.Tries++
		}
	}
}

// ignoresRecheck reports whether the result of a recheck holds nobody up. People use --limit to renew a cluster while
// others of its wave are offline or have expired, so only damage counts there. For later waves, every result counts.
func (r *Rollout) ignoresRecheck(m Member, result Result, now time.Time) bool {
	isForItsOwnWave := m.Wave >= r.Open
	isDamaged := result.Outcome.FailsHealthCheck() && !result.HasExpired(now)
	return m.Unselected && isForItsOwnWave && !isDamaged
}
