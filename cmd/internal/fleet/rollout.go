package fleet

import (
	"cmp"
	"slices"
	"time"
)

// Rollout is the state of one playbook on its way through a fleet. Only its methods may change it.
type Rollout struct {
	ID       string    `json:"id"`
	Fleet    string    `json:"fleet"`
	Playbook string    `json:"playbook"`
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
	Tasks   int       `json:"tasks,omitempty"` // that have ended
	Tries   int       `json:"tries,omitempty"` // how often it was put off

	Approved bool `json:"approved,omitempty"` // its present plan
	Changed  bool `json:"changed,omitempty"`  // by this rollout
	StandIn  bool `json:"stand_in,omitempty"` // it is the canary, as the first wave had none
	Failed   bool `json:"failed,omitempty"`   // it costs budget
}

// Rollout returns a rollout in which nothing has happened yet.
func (f *Fleet) Rollout(id, playbook string, now time.Time) *Rollout {
	r := &Rollout{ID: id, Fleet: f.Name, Playbook: playbook, Started: now, Policy: f.Policy, Looks: 10}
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
	return d.Phase == Halted || d.Phase == Cancelled || d.Phase == Incomplete || d.Phase == Complete
}

// Next returns the tasks to start now, and notes that they are running.
func (r *Rollout) Next(now time.Time) Decision {
	q := r.index()
	for q.later.Len() > 0 && !r.Members[q.later.first()].After.After(now) {
		q.looks.add(q.later.take())
	}
	halted := r.HaltedBy() >= 0
	for !halted && !r.Cancelled && q.unseen == 0 && r.Open < len(r.Waves)-1 && q.waves[r.Open].holding == 0 {
		r.Open++
	}
	var d Decision
	may := func(from *queue) bool { // a halted rollout only gives those another try that have failed
		return !r.Cancelled && from.Len() > 0 && (!halted || r.Members[from.first()].Failed)
	}
	for may(&q.looks) && q.looking < r.Looks {
		d.Start = append(d.Start, r.start(q.looks.take(), false))
	}
	alone := r.Open > 0 && q.healthy == 0
	for w := 0; w <= r.Open && (q.unseen == 0 || halted); w++ {
		for wave := &q.waves[w]; may(&wave.ready) && wave.running < r.Waves[w].Parallel && (!alone || q.unproven == 0); {
			d.Start = append(d.Start, r.start(wave.ready.take(), alone))
		}
	}
	if q.later.Len() > 0 && !halted && !r.Cancelled {
		d.Wake = r.Members[q.later.first()].After
	}
	d.Phase = r.Phase()
	return d
}

// Phase returns the phase that the last call of [Rollout.Next] has led to.
func (r *Rollout) Phase() Phase {
	switch q := r.index(); {
	case q.running > 0:
		return Working
	case r.HaltedBy() >= 0:
		return Halted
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
	return -1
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
	if m.Step == Run && r.Waves[m.Wave].Approval {
		t.Expect = cmp.Or(m.Plan, "none") // if its plan has failed, none was approved
	}
	return t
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
	if !known || !r.Members[i].Running || r.task(r.Members[i]) != t {
		return
	}
	r.update(i, func(m *Member) { r.record(m, result, now) })
	if result.Outcome != Absent {
		return
	}
	for _, other := range r.queues.bySite[r.Members[i].Site] { // or each would wait for the site in its turn
		if m := &r.Members[other]; other != i && !m.Running && m.Step != Done && !m.After.After(now) {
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
	step, outcome := m.Step, result.Outcome
	m.Approved = m.Approved && result.Plan == m.Plan && (step != Run || outcome != Due)
	m.Result, m.Step, m.Running, m.After, m.Tasks = result, Done, false, time.Time{}, m.Tasks+1
	switch {
	case outcome.later() && m.Tries < r.Retries && !m.Failed:
		m.Step, m.After, m.Tries = Look, now.Add(r.RetryAfter), m.Tries+1
		if step == Verify {
			m.Step = Verify
		}
	case step == Verify: // if it cannot be reached any more, the change may be why
		m.Failed = outcome != Healthy
	case outcome.later():
	case outcome == NotDue, outcome == Waiting:
		m.Failed = false
	case step == Look, outcome == Due: // if the look has failed, the run will say so when it is its turn
		m.Step = Run
	case outcome == Changed:
		m.Changed, m.Failed, m.Tries = true, false, 0
		if soak, needed := r.soak(*m); needed {
			m.Step, m.After = Verify, now.Add(soak)
		}
	default:
		m.Failed = true
	}
	m.StandIn = m.StandIn && (m.Changed || m.Failed)
}

// soak returns how long after its change a cluster is verified, and whether it has to be.
func (r *Rollout) soak(m Member) (soak time.Duration, needed bool) {
	soak = r.Waves[m.Wave].Soak
	if !m.StandIn {
		return soak, m.Wave == r.Open && (soak > 0 || m.Wave < len(r.Waves)-1)
	}
	if r.queues.ahead > 0 { // otherwise nobody would wait for it
		for _, w := range r.Waves[:r.Open] {
			soak = max(soak, w.Soak)
		}
	}
	return soak, true
}

// Approve approves the plans that the clusters of a wave have now, and returns how many they are. A
// cluster whose plan changes, or is not known yet, needs another approval.
func (r *Rollout) Approve(wave string) (approved int) {
	for i, m := range r.Members {
		if r.Waves[m.Wave].Name == wave && r.Unapproved(m) {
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
		case m.Failed && m.Changed:
			m.Step = Verify
		case m.Failed:
			m.Step = Run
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
		if at, known := earlier.index().byName[m.Name]; known && same(m.Name) {
			r.Members[i] = earlier.Members[at]
			r.Members[i].Site, r.Members[i].Wave = m.Site, m.Wave
		}
	}
	if slices.EqualFunc(r.Members, earlier.Members, func(a, b Member) bool { return a.Name == b.Name && a.Wave == b.Wave }) {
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
