package fleet

import (
	"slices"
	"time"
)

// Outlook says what stands between a rollout and the clusters that are still due.
type Outlook struct {
	StandIn  string   // of a forecast: the cluster of a later wave that would be the canary, or ""
	HaltsAt  []string // of a forecast: the clusters that would halt the rollout, because they are not healthy
	WaitsFor []string // the clusters that hold a later wave up, because they are offline, busy or held back
	Starving []string // the clusters that are due, and may expire before the rollout gets to them
}

// nextAttempt is the time that a rollout is given when only another command takes it on: a daily timer gets two tries.
const nextAttempt = 48 * time.Hour

// Outlook returns the outlook after the last decision. It looks at every cluster.
func (r *Rollout) Outlook(now time.Time) (o Outlook) {
	if r.Undo != "" {
		return o
	}
	q := r.index()

	// waitEnds has for each wave the time before which none of its clusters is changed.
	waitEnds := make([]time.Time, len(r.Waves))
	holdUp := func(firstWave int, until time.Time) {
		for w := firstWave; w < len(waitEnds); w++ {
			waitEnds[w] = latest(waitEnds[w], until)
		}
	}
	if r.HaltedBy() >= 0 {
		holdUp(0, now.Add(nextAttempt))
	} else if w := r.AwaitsApproval(); w >= 0 {
		holdUp(w, now.Add(nextAttempt))
	}
	for _, m := range r.waitsFor() {
		o.WaitsFor = append(o.WaitsFor, m.Name)
		holdUp(m.Wave+1, latest(now, m.Opens).Add(r.Waves[m.Wave].Soak+nextAttempt))
	}
	for _, m := range r.Members {
		allWavesWait := m.Inherited || m.StandIn && q.healthy == 0
		switch {
		case m.Step != Verify:
		case allWavesWait:
			holdUp(0, m.After)
		default:
			holdUp(m.Wave+1, m.After)
		}
	}

	for _, m := range r.Members {
		isDue := m.Outcome == Due && m.awaitsRun()
		if isDue && m.Expires.After(now) && m.Expires.Before(waitEnds[m.Wave]) {
			o.Starving = append(o.Starving, m.Name)
		}
	}
	return o
}

// StarvesInSoak reports whether the last decision waits for a soak that a due cluster will not survive. People must
// hear of that now, and not when the rollout ends.
func (r *Rollout) StarvesInSoak(last Decision) bool {
	return last.Phase == Soaking && r.checksHealth() && r.Outlook(r.Decided).Starving != nil
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// waitsFor returns the clusters that keep a later wave from being changed, although they have not failed.
func (r *Rollout) waitsFor() (list []Member) {
	if !r.checksHealth() || r.HaltedBy() >= 0 {
		return nil
	}
	lastDue := 0
	for _, m := range r.Members {
		if m.awaitsRun() {
			lastDue = max(lastDue, m.Wave)
		}
	}
	for _, m := range r.Members {
		mayBeTheCanary := m.isPutOff() && r.queues.healthy == 0
		mayBeBroken := m.healthIsUnknown() && r.mayBeOverBudget(m.Wave)
		if m.Wave < lastDue && (mayBeTheCanary || mayBeBroken) {
			list = append(list, m)
		}
	}
	return list
}

// Forecast plays a new rollout through as if all its runs succeeded and left their clusters healthy, and all its waves
// were approved at once. That uses it up. plans has the result of a look at each cluster, with its health.
func (r *Rollout) Forecast(plans map[string]Result, now time.Time) (o Outlook) {
	r.Retries = 0
	for {
		next := r.Next(now)
		for _, t := range next.Start {
			result := plans[t.Cluster]
			switch {
			case t.Step == Look:
			case t.Step == Run:
				result.Outcome = Changed
			case t.Step == Recheck && result.UnhealthyBefore && !t.AfterChange:
				result.Outcome = Unhealthy
			default:
				result.Outcome = Healthy
			}
			r.Record(t, result, now)
		}
		if next.Phase == Approval {
			r.Approve(r.Waves[r.AwaitsApproval()].Name)
		}
		if next.Phase == Approval || len(next.Start) > 0 {
			continue
		}
		paused := r.Outlook(now)
		o.WaitsFor, o.Starving = paused.WaitsFor, append(o.Starving, paused.Starving...)
		if next.Wake.IsZero() {
			break
		}
		now = next.Wake
	}
	if i := slices.IndexFunc(r.Members, func(m Member) bool { return m.StandIn }); i >= 0 {
		o.StandIn = r.Members[i].Name
	}
	for _, m := range r.Harmed() {
		o.HaltsAt = append(o.HaltsAt, m.Name)
	}
	return o
}
