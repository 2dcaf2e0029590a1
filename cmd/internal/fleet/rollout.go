package fleet

import (
	"cmp"
	"slices"
	"time"
)

// These are values of [Rollout.Version].
const (
	versionWithRechecks = 2 // The rule of health.go applies.
	versionWithNewLooks = 3 // When it continues, it looks again at the clusters that others have held up.

	versionWithFreshLooks = 4 // A halt does not hold up the looks of [Rollout.LookAgain].
)

// Rollout is the state of one playbook on its way through a fleet. Only its methods may change it.
type Rollout struct {
	// Version is 0 if certbook 0.3.0 has begun the rollout, and 1 for 0.4.0. Temporal replays such a one with this
	// code, so it must lead to the same tasks as it did then.
	Version int `json:"version,omitempty"`

	ID       string    `json:"id"`
	Fleet    string    `json:"fleet"`
	Playbook string    `json:"playbook"`
	Undo     string    `json:"undo,omitempty"` // of a rollback: the ID of the rollout that it undoes
	Started  time.Time `json:"started"`
	Decided  time.Time `json:"decided,omitzero"` // when [Rollout.Next] was last called
	Policy
	Looks     int      `json:"looks"` // how many clusters are looked at or verified at a time
	Open      int      `json:"open"`  // index of the last wave that has begun
	Cancelled bool     `json:"cancelled,omitempty"`
	Members   []Member `json:"members"`

	ReviewAll  bool     `json:"review_all,omitempty"` // all sites have to be asked for their standings before the next decision
	Unreviewed []string `json:"unreviewed,omitempty"` // the sites that have not answered that

	// Dismissals has the clusters of --dismiss by their sites, until the site has stored that.
	Dismissals map[string][]string `json:"dismiss,omitempty"`

	// Silent has the clusters whose site fell silent during a run. They count as running and as failed.
	Silent []string `json:"silent,omitempty"`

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

	// Outside says that the rollout does not change the cluster, but depends on its health: --limit leaves it out,
	// or the document no longer lists it.
	Outside bool `json:"outside,omitempty"`

	// Unselected says that the cluster is outside only because of --limit, and has no unproven change.
	Unselected bool `json:"unselected,omitempty"`

	// RolledBack says that its change was undone, and that it has not been planned again since.
	RolledBack bool `json:"rolled_back,omitempty"`

	Budget Budget `json:"budget,omitzero"` // under which it was changed, or found unhealthy

	// JustChanged says that the check right after its run is still to come. It keeps its place among the clusters
	// that are changed in parallel until then, and is verified again when Soak has passed after that check.
	JustChanged bool          `json:"just_changed,omitempty"`
	Soak        time.Duration `json:"soak,omitempty"`

	Health    Outcome `json:"health,omitempty"`    // what its last recheck has found, such as Unhealthy
	Rechecked bool    `json:"rechecked,omitempty"` // that result still counts; see [Rollout.expireRechecks]
	Dismissed bool    `json:"dismissed,omitempty"` // it holds nobody up while it has old damage, or does not answer

	// KeepsTurn says that the cluster was waiting for its run, and is only looked at again; see [Rollout.LookAgain].
	KeepsTurn bool `json:"keeps_turn,omitempty"`

	// LeftOut says that the playbook has broken this canary, and that the rollout would not try it there again.
	LeftOut bool `json:"left_out,omitempty"`
}

// IsChanging reports whether the task that changes the cluster is running.
func (m Member) IsChanging() bool { return m.Running && m.Step == Run }

// awaitsRun reports whether the task that changes the cluster is next, and has not started.
func (m Member) awaitsRun() bool { return m.Step == Run && !m.Running }

// harmed reports whether the cluster has failed, and may have been damaged by a change.
func (m Member) harmed() bool {
	return m.Failed && (m.Changed || m.Inherited || m.LeftOut || m.Health == Unhealthy)
}

// goesFirst reports whether the cluster decides whether a halt stands, or whether others may be changed.
func (m Member) goesFirst() bool {
	return m.Failed || m.Inherited || m.JustChanged || m.Step == Recheck || m.awaitsRepair()
}

// isUnseen reports whether the cluster waits for its first look since the rollout has begun or continued.
func (m Member) isUnseen() bool { return m.Step == Look && m.Tries == 0 }

// goesOnInHalt reports whether a halt lets the cluster's next task start: a look, or another try after a failure.
// Such a cluster must not stand in a queue behind one that the halt stops.
func (r *Rollout) goesOnInHalt(m Member) bool {
	return r.Version >= versionWithFreshLooks && (m.isUnseen() || m.Failed)
}

func (m Member) isAt(site string) bool {
	return site == AllSites || cmp.Or(m.Site, DefaultSite) == site
}

// Rollout returns a rollout in which nothing has happened yet.
func (f *Fleet) Rollout(id, playbook string, now time.Time) *Rollout {
	r := &Rollout{Version: versionWithFreshLooks, ID: id, Fleet: f.Name, Playbook: playbook, Started: now, Policy: f.Policy, Looks: 10}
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
	r.Decided = now
	for q.later.Len() > 0 && !r.Members[q.later.first()].After.After(now) {
		q.looks.add(q.later.take())
	}
	halted := r.HaltedBy() >= 0
	goesOn := !halted && !r.Cancelled
	mayOpen := goesOn && q.unseen+q.inherited == 0
	for mayOpen && r.Open < len(r.Waves)-1 && q.waves[r.Open].holding == 0 {
		r.Open++
		r.expireRechecks()
	}
	var d Decision
	if !r.Cancelled {
		d.Start = r.startLooks(halted)
		d.Start = append(d.Start, r.startRuns(halted)...)
		if !halted {
			r.recheckBeforeTheEnd()
		}
		d.Start = append(d.Start, r.startLooks(halted)...) // These are the rechecks that were just scheduled.
	}
	if q.running == 0 {
		r.expireRechecks()
	}
	if q.later.Len() > 0 && goesOn {
		d.Wake = r.Members[q.later.first()].After
	}
	d.Phase = r.Phase()
	return d
}

// startLooks starts the tasks that change nothing. A halted rollout only verifies the clusters that decide
// about the halt, and looks at those that wait, so that it can say what expires first.
func (r *Rollout) startLooks(halted bool) (tasks []Task) {
	q := r.queues
	for q.looks.Len() > 0 && q.looking < r.Looks {
		m := r.Members[q.looks.first()]
		neverSeen := m.Tasks == 0 && r.Version > 0
		if halted && !m.goesFirst() && !neverSeen && !r.goesOnInHalt(m) {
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
			if standIn && q.unproven > 0 || !r.mayChange(w, halted) {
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
	if r.checksHealth() && (m.Step == Verify || m.Step == Recheck) {
		t.BeforeSoak = m.JustChanged && m.Soak > 0
		t.AfterChange = m.Step == Recheck && m.Changed && !m.Dismissed
		t.LastWave = m.Wave == len(r.Waves)-1 && !m.StandIn && !m.Failed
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
	if t.Step == Recheck && result.Outcome == Undone {
		r.rewind(r.Members[i].Wave)
		r.queues = nil
	}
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
	step, outcome := m.Step, result.Outcome
	if step == Recheck {
		r.recordRecheck(m, result, now)
		return
	}
	if m.recordDates(result) {
		return
	}
	m.takeResult(result)
	switch {
	case result.isTemporary() && m.Tries < r.Retries && !m.Failed:
		m.Step, m.After, m.Tries = Look, now.Add(r.RetryAfter), m.Tries+1
		if step == Verify {
			m.Step = Verify
		}
	case m.Inherited && slices.Contains([]Outcome{Healthy, NoKubernetes, Attention, Undone}, outcome):
		m.Changed = m.Changed && outcome != Undone
		m.endInheritance()
	case outcome == Undone: // Somebody had a reason for that, so the change is not made again unasked.
		m.Changed, m.Failed, m.RolledBack = false, true, true
	case step == Verify:
		r.recordVerification(m, now)
	case result.isTemporary():
	case outcome == NotDue, outcome == Waiting:
		m.Failed = false
	case step == Look, outcome == Due: // if the look has failed, the run will say so when it is its turn
		m.Step = Run
		if step == Look && outcome == Due {
			m.Failed = false // Its change was undone. Now it takes its turn like any other.
		}
	case outcome == Changed:
		r.recordChange(m, now)
	default:
		m.Failed = true
	}
	m.StandIn = m.StandIn && (m.Changed || m.Failed)
	m.RolledBack = m.RolledBack && m.Failed && m.Step != Run
	m.JustChanged = m.JustChanged && m.Changed
}

// takeResult ends the member's task. It keeps what the rollout knew before, if this task could not find that out.
func (m *Member) takeResult(result Result) {
	if result.Expires.IsZero() {
		result.Expires = m.Expires
	}
	result.Run = cmp.Or(result.Run, m.Run)
	if !slices.Contains([]Outcome{Due, Changed, NotDue}, result.Outcome) {
		result.Plan = m.Plan // An approval outlasts a cluster that is offline.
	}
	if m.Step != Look {
		result.UnhealthyBefore = m.UnhealthyBefore
	}
	if m.Step == Verify {
		result.Attention = result.Attention || m.Attention
		result.NextStage, result.LastDays = m.NextStage, m.LastDays
	}
	if !result.isTemporary() {
		m.Health = ""
	}
	planHasChanged := result.Plan != m.Plan || m.Step == Run && result.Outcome == Due
	m.Approved = m.Approved && !planHasChanged
	m.Result, m.Step, m.After = result, Done, time.Time{}
	m.Running, m.Rechecked, m.KeepsTurn = false, false, false
	m.Tasks++
}

func (r *Rollout) recordChange(m *Member, now time.Time) {
	m.Changed, m.Failed, m.Tries = true, false, 0
	if r.Version > 0 {
		m.Budget = r.budget(*m)
	}
	switch soak, needed := r.soak(*m); {
	case r.checksHealth():
		m.Step, m.JustChanged, m.Soak = Verify, true, soak
	case needed || m.NeedsProof:
		m.Step, m.After = Verify, now.Add(soak)
	}
}

func (r *Rollout) recordVerification(m *Member, now time.Time) {
	switch m.Outcome {
	case Healthy:
		m.Failed = false
		if m.JustChanged && m.Soak > 0 { // It has not proven anything before the end of its soak.
			m.Outcome = Changed
			m.Step, m.After = Verify, now.Add(m.Soak)
		}
		m.JustChanged, m.Dismissed = false, false
	case NoKubernetes:
		m.Outcome, m.JustChanged = Changed, false
	case Attention: // It was damaged before the change. If it is dismissed, another cluster has to be the canary.
		m.Failed = r.checksHealth() && !m.Dismissed
		m.StandIn = m.StandIn && m.Failed
	default: // If it cannot be reached any more, the change may be why.
		m.Failed, m.Dismissed = true, false
	}
}

// soak returns how long after its change a cluster is verified, and whether it has to be.
func (r *Rollout) soak(m Member) (soak time.Duration, needed bool) {
	if r.Undo != "" {
		return 0, false
	}
	soak = r.Waves[m.Wave].Soak
	if !m.StandIn {
		othersDependOnIt := m.Wave >= r.Open && (soak > 0 || m.Wave < len(r.Waves)-1)
		return soak, othersDependOnIt || r.checksHealth()
	}
	if r.index().ahead > 0 { // otherwise nobody would wait for it
		for _, w := range r.Waves[:r.Open] {
			soak = max(soak, w.Soak)
		}
	}
	return soak, true
}

// Cancel lets the running tasks end, and starts no others.
func (r *Rollout) Cancel() { r.Cancelled = true }

// Settled reports whether the rollout has nothing left to do for the cluster, and has not given up on it.
func (m Member) Settled() bool {
	return m.Step == Done && !m.Failed && !m.isTemporary() && !m.healthIsUnknown()
}

// FirstLeft returns the cluster that expires first among those that are not settled. It is nil if no
// such expiry is known.
func (r *Rollout) FirstLeft() (first *Member) {
	for i, m := range r.Members {
		if m.Settled() || m.Expires.IsZero() {
			continue
		}
		if first == nil || m.Expires.Before(first.Expires) {
			first = &r.Members[i]
		}
	}
	return first
}
