package fleet

import (
	"cmp"
	"slices"
	"time"
)

// Rollout is the state of one playbook on its way through a fleet. Only its methods may change it.
type Rollout struct {
	// Version is 0 if certbook 0.3.0 has begun the rollout. Temporal replays such a one with this code,
	// so it must lead to the same tasks as it did then.
	Version int `json:"version,omitempty"`

	ID       string    `json:"id"`
	Fleet    string    `json:"fleet"`
	Playbook string    `json:"playbook"`
	Undo     string    `json:"undo,omitempty"` // of a rollback: the ID of the rollout that it undoes
	Started  time.Time `json:"started"`
	Policy
	Looks     int      `json:"looks"` // how many clusters are looked at or verified at a time
	Open      int      `json:"open"`  // index of the last wave that has begun
	Cancelled bool     `json:"cancelled,omitempty"`
	Members   []Member `json:"members"`

	queues *queues // follows from the rest; nil until it is needed
}

// Member is a cluster in a rollout.
type Member struct {
	Name string `json:"name"`
	Site string `json:"site,omitempty"` // "" is DefaultSite
	Wave int    `json:"wave,omitempty"`
	Result

	Step    Step      `json:"step,omitempty"`
	Running bool      `json:"running,omitempty"`
	After   time.Time `json:"after,omitzero"`  // the step does not start before
	Tasks   int       `json:"tasks,omitempty"` // how many of its tasks have ended; the next one gets the next number
	Tries   int       `json:"tries,omitempty"` // how often it was put off

	Approved bool `json:"approved,omitempty"` // its present plan
	Changed  bool `json:"changed,omitempty"`  // by this rollout
	Failed   bool `json:"failed,omitempty"`   // it costs budget

	// StandIn says that the cluster is a substitute canary. It is in a later wave, but no cluster before it was changed
	// and found healthy. So it is changed alone, and verified with the soak and the budget of the first wave.
	StandIn bool `json:"stand_in,omitempty"`

	// Inherited says that the cluster has an unproven change which is not a finished change of this
	// rollout. No cluster is changed before it has been verified.
	Inherited bool `json:"inherited,omitempty"`

	// Outside says that the cluster is only here for its inherited change: --limit leaves it out, or the
	// document no longer lists it.
	Outside bool `json:"outside,omitempty"`

	// RolledBack says that its change was undone, and that it has not been planned again since.
	RolledBack bool `json:"rolled_back,omitempty"`

	Budget Budget `json:"budget,omitzero"` // under which it was changed
}

// harmed reports whether the cluster has a change in place, and has failed since.
func (m Member) harmed() bool { return m.Failed && (m.Changed || m.Inherited) }

// goesFirst reports whether the cluster decides whether a halt stands.
func (m Member) goesFirst() bool { return m.Failed || m.Inherited }

// Rollout returns a rollout in which nothing has happened yet.
func (f *Fleet) Rollout(id, playbook string, now time.Time) *Rollout {
	r := &Rollout{Version: 1, ID: id, Fleet: f.Name, Playbook: playbook, Started: now, Policy: f.Policy, Looks: 10}
	for _, c := range f.Clusters {
		m := Member{Name: c.Name, Wave: c.Wave, Step: Look}
		if c.Site != DefaultSite {
			m.Site = c.Site
		}
		r.Members = append(r.Members, m)
	}
	return r
}

// Phase is what a rollout is doing, or how it has ended.
type Phase string

// The phases.
const (
	Working  Phase = "running"  // tasks are running
	Soaking  Phase = "soaking"  // changed clusters wait to be verified
	Retrying Phase = "retrying" // only clusters that were put off are left
	Approval Phase = "approval" // it waits for [Rollout.Approve]

	Halted     Phase = "halted" // more clusters have failed than a wave allows
	Cancelled  Phase = "cancelled"
	Incomplete Phase = "incomplete" // all waves have ended, but clusters have failed or were left out
	Staged     Phase = "waiting"    // all waves have ended, and a rotation of keys waits for its next stage
	Complete   Phase = "complete"
)

// Decision is what to do next.
type Decision struct {
	Start []Task
	Wake  time.Time // when to ask again if nothing happens before; zero for never
	Phase Phase
}

// Ended reports whether nothing is running, and nothing will be.
func (d Decision) Ended() bool {
	return slices.Contains([]Phase{Halted, Cancelled, Incomplete, Staged, Complete}, d.Phase)
}

// Next returns the tasks to start now, and notes that they are running.
func (r *Rollout) Next(now time.Time) Decision {
	q := r.index()
	for q.later.Len() > 0 && !r.Members[q.later.first()].After.After(now) {
		q.looks.add(q.later.take())
	}
	halted := r.HaltedBy() >= 0
	mayOpen := !halted && !r.Cancelled && q.unseen+q.inherited == 0
	for mayOpen && r.Open < len(r.Waves)-1 && q.waves[r.Open].holding == 0 {
		r.Open++
	}
	var d Decision
	if !r.Cancelled {
		d.Start = r.startLooks(halted)
		d.Start = append(d.Start, r.startRuns(halted)...)
	}
	if q.later.Len() > 0 && !halted && !r.Cancelled {
		d.Wake = r.Members[q.later.first()].After
	}
	d.Phase = r.Phase()
	return d
}

// startLooks starts the tasks that change nothing. A halted rollout only verifies the clusters that decide
// about the halt, and looks at those that it has never seen, so that it can say what expires first.
func (r *Rollout) startLooks(halted bool) (tasks []Task) {
	q := r.queues
	for q.looks.Len() > 0 && q.looking < r.Looks {
		m := r.Members[q.looks.first()]
		neverSeen := m.Tasks == 0 && r.Version > 0
		if halted && !m.goesFirst() && !neverSeen {
			break
		}
		tasks = append(tasks, r.start(q.looks.take(), false))
	}
	return tasks
}

// startRuns starts the tasks that change clusters. A halted rollout only gives those another try that have
// failed, and not even those while it is halted by changes that have done harm.
func (r *Rollout) startRuns(halted bool) (tasks []Task) {
	q := r.queues
	if q.inherited > 0 || q.exceeded > 0 {
		return nil
	}
	if q.unseen > 0 && !halted { // The order is not known before all clusters were looked at.
		return nil
	}
	last := r.Open
	if halted && r.Version > 0 {
		last = len(r.Waves) - 1 // An edit of the document may have moved a failed cluster to any wave.
	}
	for w := 0; w <= last; w++ {
		wave := &q.waves[w]
		standIn := max(r.Open, w) > 0 && q.healthy == 0 && r.Undo == ""
		for wave.ready.Len() > 0 && wave.running < r.Waves[w].Parallel {
			if halted && !r.Members[wave.ready.first()].Failed {
				break
			}
			if standIn && q.unproven > 0 {
				break
			}
			tasks = append(tasks, r.start(wave.ready.take(), standIn))
		}
	}
	return tasks
}

// Phase returns the phase that the last call of [Rollout.Next] has led to.
func (r *Rollout) Phase() Phase {
	switch q := r.index(); {
	case q.running > 0:
		return Working
	case r.HaltedBy() >= 0:
		return Halted
	case q.unfinished == 0 && q.staged > 0:
		return Staged
	case q.unfinished == 0:
		return Complete
	case r.Cancelled:
		return Cancelled
	case q.unproven > 0:
		return Soaking
	case r.AwaitsApproval() >= 0:
		return Approval
	case q.later.Len() > 0:
		return Retrying
	}
	return Incomplete
}

// HaltedBy returns the index of the first wave with more failures than it allows, or -1.
func (r *Rollout) HaltedBy() int {
	for w, wave := range r.index().waves {
		if wave.failed > r.Waves[w].MaxFailures {
			return w
		}
	}
	if harmed := r.Harmed(); harmed != nil {
		return harmed[0].Wave
	}
	return -1
}

// Harmed returns the clusters that keep the rollout halted because they have failed after a change, more
// of them than their [Budget] allows.
func (r *Rollout) Harmed() (list []Member) {
	q := r.index()
	if q.exceeded == 0 {
		return nil
	}
	for _, m := range r.Members {
		if m.harmed() && q.harmed[m.Budget] > m.Budget.MaxFailures {
			list = append(list, m)
		}
	}
	return list
}

// NextStage returns the earliest stage for which a rotation of keys waits, or "".
func (r *Rollout) NextStage() (stage string) {
	for _, m := range r.Members {
		if m.NextStage != "" && (stage == "" || stage == LastStage) {
			stage = m.NextStage
		}
	}
	return stage
}

// AwaitsApproval returns the index of the first wave that has begun and has plans to approve, or -1.
func (r *Rollout) AwaitsApproval() int {
	for w, wave := range r.index().waves[:r.Open+1] {
		if wave.unapproved > 0 {
			return w
		}
	}
	return -1
}

// Unapproved reports whether a cluster is due, and cannot start before somebody approves its plan.
func (r *Rollout) Unapproved(m Member) bool {
	return m.Step == Run && r.Waves[m.Wave].Approval && !m.Approved
}

func (r *Rollout) start(i int, standIn bool) Task {
	r.update(i, func(m *Member) { m.Running, m.StandIn = true, m.StandIn || standIn })
	return r.task(r.Members[i])
}

func (r *Rollout) task(m Member) Task {
	t := Task{Rollout: r.ID, Playbook: r.Playbook, Cluster: m.Name, Site: cmp.Or(m.Site, DefaultSite), Step: m.Step, Number: m.Tasks + 1}
	t.Undo = r.Undo
	if m.Step == Run && r.Waves[m.Wave].Approval {
		t.Expect = cmp.Or(m.Plan, "none") // if its plan has failed, none was approved
	}
	if m.Step == Run && r.Version > 0 {
		t.Budget = r.budget(m)
		t.Soak, t.NeedsProof = r.soak(m)
	}
	return t
}

// budget returns the budget against which a failure of the cluster counts.
func (r *Rollout) budget(m Member) Budget {
	wave := r.Waves[m.Wave]
	if m.StandIn {
		wave = r.Waves[0]
	}
	return Budget{Wave: wave.Name, MaxFailures: wave.MaxFailures}
}

// Running returns the tasks that were started and have no result yet.
func (r *Rollout) Running() (tasks []Task) {
	for _, m := range r.Members {
		if m.Running {
			tasks = append(tasks, r.task(m))
		}
	}
	return tasks
}

// Record notes the result of a task. It ignores one that is not running, such as a second answer.
func (r *Rollout) Record(t Task, result Result, now time.Time) {
	i, known := r.index().byName[t.Cluster]
	if !known || !r.Members[i].Running || !r.task(r.Members[i]).Same(t) {
		return
	}
	r.update(i, func(m *Member) { r.record(m, result, now) })
	if result.Outcome == Absent { // Otherwise each cluster would wait for the site in its turn.
		r.putOff(r.Members[i].Site, now, func(m *Member) bool { return m.Running || m.Name == t.Cluster })
	}
}

// SiteIsAbsent puts off the clusters of a site that has not answered a request for its standings. None of
// their tasks may have been given to it.
func (r *Rollout) SiteIsAbsent(site string, now time.Time) {
	if site == DefaultSite {
		site = ""
	}
	r.putOff(site, now, func(*Member) bool { return false })
}

// putOff records that the clusters of a site are absent, if they have something to do now.
func (r *Rollout) putOff(site string, now time.Time, except func(*Member) bool) {
	for _, i := range r.index().bySite[site] {
		if m := &r.Members[i]; !except(m) && m.Step != Done && !m.After.After(now) {
			r.record(m, Result{Outcome: Absent}, now)
			r.queues = nil
		}
	}
}

func (r *Rollout) record(m *Member, result Result, now time.Time) {
	if result.Expires.IsZero() {
		result.Expires = m.Expires
	}
	if result.Run = cmp.Or(result.Run, m.Run); result.Outcome != Due && result.Outcome != Changed && result.Outcome != NotDue {
		result.Plan = m.Plan // an approval outlasts a cluster that is offline
	}
	result.Attention = result.Attention || m.Step == Verify && m.Attention
	if m.Step == Verify {
		result.NextStage = m.NextStage
	}
	step, outcome := m.Step, result.Outcome
	m.Approved = m.Approved && result.Plan == m.Plan && (step != Run || outcome != Due)
	m.Result, m.Step, m.Running, m.After, m.Tasks = result, Done, false, time.Time{}, m.Tasks+1
	switch {
	case outcome.later() && m.Tries < r.Retries && !m.Failed:
		m.Step, m.After, m.Tries = Look, now.Add(r.RetryAfter), m.Tries+1
		if step == Verify {
			m.Step = Verify
		}
	case m.Inherited && slices.Contains([]Outcome{Healthy, Attention, Undone}, outcome):
		m.Changed = m.Changed && outcome != Undone
		m.endInheritance()
	case outcome == Undone: // Somebody had a reason for that, so the change is not made again unasked.
		m.Changed, m.Failed, m.RolledBack = false, true, true
	case step == Verify && outcome == Attention: // It was damaged before the change, so another cluster has to be the canary.
		m.Failed, m.StandIn = false, false
	case step == Verify: // if it cannot be reached any more, the change may be why
		m.Failed = outcome != Healthy
	case outcome.later():
	case outcome == NotDue, outcome == Waiting:
		m.Failed = false
	case step == Look, outcome == Due: // if the look has failed, the run will say so when it is its turn
		m.Step = Run
		if step == Look && outcome == Due {
			m.Failed = false // Its change was undone. Now it takes its turn like any other.
		}
	case outcome == Changed:
		m.Changed, m.Failed, m.Tries = true, false, 0
		if r.Version > 0 {
			m.Budget = r.budget(*m)
		}
		if soak, needed := r.soak(*m); needed || result.NeedsProof {
			m.Step, m.After = Verify, now.Add(soak)
		}
	default:
		m.Failed = true
	}
	m.StandIn = m.StandIn && (m.Changed || m.Failed)
	m.RolledBack = m.RolledBack && m.Failed && m.Step != Run
}

// soak returns how long after its change a cluster is verified, and whether it has to be.
func (r *Rollout) soak(m Member) (soak time.Duration, needed bool) {
	if r.Undo != "" {
		return 0, false
	}
	soak = r.Waves[m.Wave].Soak
	if !m.StandIn {
		return soak, m.Wave >= r.Open && (soak > 0 || m.Wave < len(r.Waves)-1)
	}
	if r.index().ahead > 0 { // otherwise nobody would wait for it
		for _, w := range r.Waves[:r.Open] {
			soak = max(soak, w.Soak)
		}
	}
	return soak, true
}

// Approve approves the plans that the clusters of a wave have now, and returns how many they are. A
// cluster whose plan changes, or is not known yet, needs another approval.
func (r *Rollout) Approve(wave string) (approved int) {
	return r.ApproveOnly(wave, func(Member) bool { return true })
}

// ApproveOnly is like [Rollout.Approve], but leaves out the plans that the approver has not seen.
func (r *Rollout) ApproveOnly(wave string, seen func(Member) bool) (approved int) {
	for i, m := range r.Members {
		if r.Waves[m.Wave].Name == wave && r.Unapproved(m) && seen(m) {
			r.Members[i].Approved, r.queues = true, nil
			approved++
		}
	}
	return approved
}

// Cancel lets the running tasks end, and starts no others.
func (r *Rollout) Cancel() { r.Cancelled = true }

// Continue takes back Cancel, and gives every cluster another try that was not changed or has failed.
// A failure costs budget until that try has succeeded.
func (r *Rollout) Continue() {
	r.Cancelled, r.queues = false, nil
	for i := range r.Members {
		m := &r.Members[i]
		switch m.Tries = 0; {
		case m.Running:
		case m.harmed(), m.Inherited:
			m.Step = Verify
		case m.Failed && m.RolledBack:
			m.Step = Look
		case m.Failed:
			m.Step = Run
		case m.Outside:
		case !m.Changed && m.Step != Run:
			m.Step, m.After = Look, time.Time{}
		}
	}
}

// Adopt takes over what an earlier rollout has done to the clusters for which same is true, and its ID.
// r must be new; it may be from a document that was edited since.
func (r *Rollout) Adopt(earlier *Rollout, same func(cluster string) bool) {
	r.ID, r.Started, r.queues = earlier.ID, earlier.Started, nil
	for i, m := range r.Members {
		if at, known := earlier.index().byName[m.Name]; known && !earlier.Members[at].Outside && same(m.Name) {
			r.Members[i] = earlier.Members[at]
			r.Members[i].Site, r.Members[i].Wave = m.Site, m.Wave
		}
	}
	listed := slices.DeleteFunc(slices.Clone(earlier.Members), func(m Member) bool { return m.Outside })
	if slices.EqualFunc(r.Members, listed, func(a, b Member) bool { return a.Name == b.Name && a.Wave == b.Wave }) {
		r.Open = min(earlier.Open, len(r.Waves)-1)
	}
}

// Settled reports whether the rollout has nothing left to do for the cluster, and has not given up on it.
func (m Member) Settled() bool { return m.Step == Done && !m.Failed && !m.Outcome.later() }

// FirstLeft returns the cluster that expires first among those that are not settled. It is nil if no
// such expiry is known.
func (r *Rollout) FirstLeft() (first *Member) {
	for i, m := range r.Members {
		if !m.Settled() && !m.Expires.IsZero() && (first == nil || m.Expires.Before(first.Expires)) {
			first = &r.Members[i]
		}
	}
	return first
}
