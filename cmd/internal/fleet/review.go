package fleet

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Standing is what the run directory of a cluster says about it. It outlasts every rollout and every
// edit of a document, so it overrules what a rollout remembers. It has no text from hosts.
type Standing struct {
	Cluster string `json:"cluster"`
	Wave    int    `json:"wave,omitempty"` // matters only if the cluster is no member of the rollout

	// LastRunTask is the [Task.Number] of the last task with which the rollout that asks began to change the cluster,
	// or 0 if it never did. If it is greater than [Member.Tasks], the rollout was killed before it got that result.
	LastRunTask int `json:"tasks,omitempty"`

	// These are about the change of the rollout that asks.
	Changed   bool      `json:"changed,omitempty"`   // its change is complete, and nothing of it was undone
	Run       string    `json:"run,omitempty"`       // the run that made this change
	Healthy   bool      `json:"healthy,omitempty"`   // the cluster has passed a health check since
	Dismissed bool      `json:"dismissed,omitempty"` // a person has decided to go on without the cluster
	Own       *Unproven `json:"own,omitempty"`       // nil unless the change is unproven

	// Earlier is about all other rollouts, of any playbook and any fleet.
	Earlier *Unproven `json:"earlier,omitempty"`

	// Waived says that --dismiss has named the cluster, and that it was neither healthy nor damaged anew since.
	Waived bool `json:"waived,omitempty"`

	// These are about a cluster that the rollout will not change.
	Unselected bool   `json:"unselected,omitempty"` // the document lists it, but --limit leaves it out
	FailedIn   string `json:"failed_in,omitempty"`  // the wave in which the playbook has broken it; that was rolled back
}

// Unproven says that a cluster was changed, and has not been proven healthy since.
type Unproven struct {
	Run       string    `json:"run,omitempty"`       // the run that changed it
	SoakEnds  time.Time `json:"soak_ends,omitzero"`  // a health check before this time proves nothing
	Unhealthy bool      `json:"unhealthy,omitempty"` // a health check has failed, or the run has stopped halfway
	Budget    Budget    `json:"budget,omitzero"`
}

// Budget is how many failures a wave allowed when one of its clusters was changed. A change that does
// harm counts against it, whatever the document says later.
type Budget struct {
	Wave        string `json:"wave"`
	MaxFailures int    `json:"max_failures,omitempty"`
}

// AllSites stands for every site in [Rollout.Review].
const AllSites = ""

// Review corrects the rollout by what the clusters of a site say about themselves. A cluster without a
// standing has nothing to say: this rollout has not changed it, and no earlier change is unproven.
//
// Call it before a rollout begins or continues, and after it has waited for a person. The caller must
// not be waiting for a task of that site.
func (r *Rollout) Review(site string, standings []Standing) {
	maps.DeleteFunc(r.Dismissals, func(at string, _ []string) bool { return site == AllSites || at == site })
	if r.Undo != "" {
		return // A rollback is what an unproven change needs, so nothing holds it back.
	}
	r.queues = nil
	r.Members = slices.DeleteFunc(r.Members, func(m Member) bool { return m.Outside && m.isAt(site) })

	listed := map[string]bool{}
	for _, m := range r.Members {
		listed[m.Name] = true
	}
	byName := map[string]Standing{}
	for _, s := range standings {
		byName[s.Cluster] = s
		switch {
		case listed[s.Cluster]:
		case cmp.Or(s.Earlier, s.Own) != nil:
			r.addOutside(s.Cluster, site, s.Wave)
		case !r.checksHealth():
		case s.FailedIn != "" && r.beginsAfter(s.FailedIn):
			m := r.addOutside(s.Cluster, site, s.Wave)
			m.Outcome, m.Budget = Undone, Budget{Wave: s.FailedIn}
			m.Failed, m.LeftOut = true, true
		case s.Unselected:
			m := r.addOutside(s.Cluster, site, s.Wave)
			m.Outcome, m.Unselected = NotDue, true
		}
	}

	firstUndone := len(r.Waves)
	for i := range r.Members {
		m := &r.Members[i]
		if !m.isAt(site) {
			continue
		}
		wasChanged := m.Changed
		m.review(byName[m.Name])
		if wasChanged && !m.Changed {
			firstUndone = min(firstUndone, m.Wave)
		}
		runEndedUnseen := !wasChanged && m.Changed && m.Step == Verify
		if runEndedUnseen && r.checksHealth() { // It keeps its place until it is verified.
			m.JustChanged, m.Soak = true, 0
		}
	}
	r.rewind(firstUndone)
}

// beginsAfter reports whether all clusters that the rollout may change come after a wave. A wave that the document
// no longer has comes before all.
func (r *Rollout) beginsAfter(wave string) bool {
	index := slices.IndexFunc(r.Waves, func(w Wave) bool { return w.Name == wave })
	return !slices.ContainsFunc(r.Members, func(m Member) bool { return !m.Outside && m.Wave <= index })
}

// addOutside adds a cluster that the rollout will not change, but whose health it has to wait for.
func (r *Rollout) addOutside(name, site string, wave int) *Member {
	if site == DefaultSite {
		site = ""
	}
	wave = max(0, min(wave, len(r.Waves)-1))
	r.Members = append(r.Members, Member{Name: name, Site: site, Wave: wave, Outside: true})
	return &r.Members[len(r.Members)-1]
}

// review corrects a member by its standing.
func (m *Member) review(s Standing) {
	runHasBegun := m.IsChanging() && s.LastRunTask > m.Tasks
	if runHasBegun && !s.Changed && s.Earlier == nil {
		return // The same task is given again. It waits for that run, or resumes it.
	}
	m.Running, m.Rechecked = false, false
	m.Tasks = max(m.Tasks, s.LastRunTask)
	if m.Inherited { // If the standing still has that change, it is inherited again below.
		// A failure that came with the inherited change ends with it. But if this rollout's own run has failed
		// on the cluster, that still costs budget.
		ownRunHasFailed := m.Failed && s.LastRunTask > 0 && !m.Changed
		m.endInheritance()
		m.Failed = ownRunHasFailed
	}

	switch {
	case m.Changed && !s.Changed:
		// The change was undone. If the cluster had failed, it still costs budget until a look shows that it can be
		// changed again. Only that long does a substitute canary keep its role, which charges the first wave's budget.
		m.Changed, m.RolledBack = false, true
		m.StandIn = m.StandIn && m.Failed
		m.Result = Result{Outcome: Undone, Expires: m.Expires}
		m.schedule(Look, time.Time{})
	case s.Changed && !m.Changed && !m.Outside: // The rollout was killed meanwhile, or the cluster had another name.
		m.Changed, m.Failed = true, false
		m.Result = Result{Outcome: Changed, Expires: m.Expires, Run: s.Run}
		if s.Healthy {
			m.Outcome = Healthy
		}
		m.schedule(Done, time.Time{})
	}

	switch {
	case s.Earlier != nil:
		m.inherit(*s.Earlier)
		if s.Own != nil && s.Own.SoakEnds.After(m.After) {
			m.After = s.Own.SoakEnds
		}
	case s.Own != nil && !m.Changed: // The run has stopped halfway, or a part of it was undone.
		m.inherit(*s.Own)
	case s.Own != nil:
		m.Failed = m.Failed || s.Own.Unhealthy
		m.Budget = s.Own.Budget
		if m.Step != Verify {
			m.schedule(Verify, s.Own.SoakEnds)
		}
	case s.Dismissed:
		m.Failed, m.StandIn = false, false
		m.Outcome = Attention
		m.schedule(Done, time.Time{})
	}
	if s.Waived || s.Dismissed {
		m.goOnWithout()
	}
}

func (m *Member) schedule(step Step, after time.Time) {
	m.Step, m.After, m.Tries = step, after, 0
	m.JustChanged, m.KeepsTurn = false, false
}

// inherit makes the rollout verify a change before it changes any cluster.
func (m *Member) inherit(change Unproven) {
	m.Inherited = true
	m.Failed = change.Unhealthy
	m.Budget = change.Budget
	m.Run = cmp.Or(change.Run, m.Run)
	m.schedule(Verify, change.SoakEnds)
}

// endInheritance lets a member go on whose inherited change was verified, undone or dismissed.
func (m *Member) endInheritance() {
	m.Inherited, m.Failed = false, false
	m.Health = ""
	switch {
	case m.Changed:
		if m.Outcome != Healthy {
			m.Outcome = Changed
		}
		m.schedule(Done, time.Time{})
	case m.Outside:
		m.Result = Result{Outcome: NotDue}
		m.schedule(Done, time.Time{})
	default:
		m.Result = Result{Expires: m.Expires} // Its health says nothing about this rollout's playbook.
		m.schedule(Look, time.Time{})
	}
}

// rewind closes the waves after one in which a change was undone: they wait for that wave again.
func (r *Rollout) rewind(wave int) {
	if wave >= r.Open {
		return
	}
	r.Open = wave
	for i := range r.Members {
		m := &r.Members[i]
		failedWithoutHarm := m.Failed && !m.harmed()
		if m.Wave > wave && failedWithoutHarm && !m.Running {
			// A halted rollout would try it again at once. Now it waits for its turn.
			m.Failed, m.StandIn = false, false
			m.schedule(Look, time.Time{})
		}
	}
}
