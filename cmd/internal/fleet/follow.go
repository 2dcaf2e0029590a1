package fleet

import (
	"cmp"
	"slices"
	"time"
)

// Succession says how a new rollout relates to the one that a program has stored before it.
type Succession struct {
	Earlier    *Rollout // may be nil
	SameOrder  bool     // it has the same playbook and variables, and nobody has asked for a restart
	Unattended bool     // a timer or a schedule starts the new one
	Dismiss    []string // the clusters that a person has decided to go on without

	// Replaced has the names that now stand for other clusters than in the earlier rollout.
	Replaced []string
}

// forgotten is after what time a rollout that holds nothing back is not continued.
const forgotten = 7 * 24 * time.Hour

func (s Succession) continues(now time.Time) bool {
	if s.Earlier == nil || !s.SameOrder {
		return false
	}
	phase := s.Earlier.Phase()
	switch {
	case phase == Complete, phase == Staged:
		return false
	case s.Earlier.HaltedBy() >= 0, phase == Approval, phase == Soaking:
		return true
	case phase == Incomplete && s.Unattended: // A cluster that stays offline must not keep the others from being looked at again.
		return false
	}
	return now.Sub(cmp.Or(s.Earlier.Decided, s.Earlier.Started)) < forgotten
}

// Follow prepares a new rollout for [Driver.Drive], and reports whether it continues the earlier one. In either case
// it waits for the unproven changes of the earlier one, until their sites say otherwise.
func (r *Rollout) Follow(s Succession) (continued bool) {
	continued = s.continues(r.Started)
	if continued {
		now := r.Started
		r.adopt(s.Earlier, s.Replaced)
		r.Continue()
		r.LookAgain(now)
	}
	earlier := cmp.Or(s.Earlier, &Rollout{})
	r.inherit(earlier, s.Dismiss)

	sites := map[string]string{} // A cluster that neither rollout has is at AllSites.
	for _, m := range slices.Concat(earlier.Members, r.Members) {
		sites[m.Name] = cmp.Or(m.Site, DefaultSite)
	}
	r.Dismissals = map[string][]string{}
	for _, name := range s.Dismiss {
		r.Dismissals[sites[name]] = append(r.Dismissals[sites[name]], name)
	}
	for i, m := range r.Members {
		if slices.Contains(s.Dismiss, m.Name) { // Its site may never answer again.
			r.Members[i].goOnWithout()
		}
	}
	r.ReviewAll, r.queues = true, nil
	return continued
}

// adopt takes over the ID of an earlier rollout, and what that has done to the clusters. The document may have been
// edited since.
func (r *Rollout) adopt(earlier *Rollout, replaced []string) {
	r.ID, r.Started, r.queues = earlier.ID, earlier.Started, nil
	for i, m := range r.Members {
		at, known := earlier.index().byName[m.Name]
		if known && !earlier.Members[at].Outside && !slices.Contains(replaced, m.Name) {
			r.Members[i] = earlier.Members[at]
			r.Members[i].Site, r.Members[i].Wave = m.Site, m.Wave
		}
	}
	listed := slices.DeleteFunc(slices.Clone(earlier.Members), func(m Member) bool { return m.Outside })
	if slices.EqualFunc(r.Members, listed, func(a, b Member) bool { return a.Name == b.Name && a.Wave == b.Wave }) {
		r.Open = min(earlier.Open, len(r.Waves)-1)
	}
}

// Continue takes back Cancel, and gives every cluster another try that was not changed or has failed.
// A failure costs budget until that try has succeeded.
func (r *Rollout) Continue() {
	// A person may have renewed such a cluster alone meanwhile, or given it another window.
	wereHeldUp := r.Version >= versionWithNewLooks && len(r.waitsFor()) > 0
	r.Cancelled, r.queues = false, nil
	for i := range r.Members {
		m := &r.Members[i]
		m.Tries = 0
		m.Rechecked = false
		m.Running = m.Running && m.Step != Recheck
		if m.Health != Unhealthy {
			m.Health = ""
		}
		switch {
		case m.Running:
		case m.Failed && m.Changed, m.Inherited:
			m.Step = Verify
		case m.Failed && (m.RolledBack || m.Health == Unhealthy):
			m.Step = Look
		case m.Failed:
			m.Step = Run
		case m.Outside:
		case !m.Changed && (m.Step != Run || wereHeldUp):
			m.Step, m.After = Look, time.Time{}
		}
	}
}

// Unproven returns the changes that the rollout knows to be unproven, as the standings that a later
// rollout would get.
func (r *Rollout) Unproven() (list []Standing) {
	for _, m := range r.Members {
		if m.Step != Verify && !m.harmed() {
			continue
		}
		change := Unproven{Run: m.Run, SoakEnds: m.After, Unhealthy: m.Failed, Budget: cmp.Or(m.Budget, r.budget(m))}
		list = append(list, Standing{Cluster: m.Name, Wave: m.Wave, Earlier: &change})
	}
	return list
}

// inherit makes a new rollout wait for the unproven changes of an earlier one, except on the dismissed
// clusters. This only lasts until their site is reviewed, so it matters while that site does not answer.
func (r *Rollout) inherit(earlier *Rollout, dismissed []string) {
	for _, s := range earlier.Unproven() {
		site := earlier.Members[earlier.index().byName[s.Cluster]].Site
		i := slices.IndexFunc(r.Members, func(m Member) bool { return m.Name == s.Cluster })
		// If r continues the earlier rollout, it has a copy of the member, which still waits to be verified.
		alreadyWaits := i >= 0 && r.Members[i].Step == Verify
		switch {
		case slices.Contains(dismissed, s.Cluster):
			if alreadyWaits {
				r.Members[i].dismissChange()
			}
		case i < 0:
			r.addOutside(s.Cluster, site, len(r.Waves)-1).inherit(*s.Earlier)
		case !alreadyWaits:
			r.Members[i].inherit(*s.Earlier)
		}
	}
}

// dismissChange ends the wait for a member's verification, as its standing will once its site has stored the dismissal.
func (m *Member) dismissChange() {
	if m.Changed { // The change is this rollout's own. It stays, and the rollout goes on without the cluster.
		m.review(Standing{Changed: true, Dismissed: true})
	} else { // The change was another rollout's, so this one has yet to look at the cluster.
		m.review(Standing{})
	}
}

// goOnWithout lets the rollout pass a cluster that is damaged or does not answer. New damage still counts.
func (m *Member) goOnWithout() {
	m.Dismissed = true
	if m.Health == Unhealthy && !m.Changed && !m.Inherited {
		m.Failed = false
	}
}
