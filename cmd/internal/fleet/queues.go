package fleet

import (
	"cmp"
	"container/heap"
)

// queues has the members of a rollout by what they wait for, and counts them, so that a decision need
// not look at each. Every order is total: queues that are made anew give the same decisions.
type queues struct {
	byName map[string]int
	bySite map[string][]int
	later  queue // wait for their time
	looks  queue // wait to be looked at or verified
	waves  []waveQueue

	running    int
	looking    int // running, but not to change something
	unseen     int // have not had their first look
	ahead      int // may still be changed
	unproven   int // are being changed, or wait to be verified
	healthy    int // were changed and verified
	unfinished int // not settled
	inherited  int // have an inherited change, and wait to be verified
	staged     int // wait for the next stage of a rotation

	rechecking   int // wait for the first answer to a recheck
	rechecked    int // have a recheck that can expire
	neverChecked int // see [Member.wasNeverChecked]

	harmed   map[Budget]int // have failed after a change that was made under this budget
	exceeded int            // budgets that allow fewer than that
}

type waveQueue struct {
	ready      queue // are due, and may be changed
	running    int   // are being changed, or wait for the check right after that
	holding    int   // keep the next wave from beginning
	failed     int
	unapproved int

	uncheckedForLaterWaves int // see [Member.needsRecheck]
	uncheckedForOwnWave    int // see [Member.needsRecheckInOwnWave]
	awaitingRepair         int // see [Member.awaitsRepair]
	putOff                 int // see [Member.isPutOff]
	unknown                int // see [Member.healthIsUnknown]
}

func (r *Rollout) index() *queues {
	if r.queues != nil {
		return r.queues
	}
	urgent := queue{compare: func(a, b int) int {
		x, y := &r.Members[a], &r.Members[b]
		return cmp.Or(
			one(y.goesFirst())-one(x.goesFirst()),
			one(r.goesOnInHalt(*y))-one(r.goesOnInHalt(*x)),
			one(x.Expires.IsZero())-one(y.Expires.IsZero()),
			x.Expires.Compare(y.Expires),
		)
	}}
	q := &queues{byName: map[string]int{}, bySite: map[string][]int{}, looks: urgent, waves: make([]waveQueue, len(r.Waves))}
	q.harmed = map[Budget]int{}
	q.later.compare = func(a, b int) int { return r.Members[a].After.Compare(r.Members[b].After) }
	for w := range q.waves {
		q.waves[w].ready = urgent
	}
	r.queues = q
	for i, m := range r.Members {
		q.byName[m.Name], q.bySite[m.Site] = i, append(q.bySite[m.Site], i)
		r.enter(i)
	}
	return q
}

// update changes a member that is in no queue.
func (r *Rollout) update(i int, change func(*Member)) {
	r.count(r.Members[i], -1)
	change(&r.Members[i])
	r.enter(i)
}

func (r *Rollout) enter(i int) {
	m, q := r.Members[i], r.queues
	r.count(m, 1)
	switch {
	case m.Running, m.Step == Done, r.Unapproved(m):
	case m.Step == Run:
		q.waves[m.Wave].ready.add(i)
	case m.After.IsZero():
		q.looks.add(i)
	default:
		q.later.add(i)
	}
}

func (r *Rollout) count(m Member, n int) {
	q, wave := r.queues, &r.queues.waves[m.Wave]
	q.running += n * one(m.Running)
	q.looking += n * one(m.Running && m.Step != Run)
	q.unseen += n * one(m.isUnseen())
	q.ahead += n * one(m.Step == Look || m.Step == Run)
	q.unproven += n * one(m.IsChanging() || m.Step == Verify)
	q.healthy += n * one(m.Outcome == Healthy && m.Health != Unhealthy)
	q.unfinished += n * one(!m.Settled())
	q.inherited += n * one(m.Inherited && m.Step == Verify)
	q.staged += n * one(m.NextStage != "")
	if m.harmed() && m.Budget != (Budget{}) {
		q.exceeded -= one(q.harmed[m.Budget] > m.Budget.MaxFailures)
		q.harmed[m.Budget] += n
		q.exceeded += one(q.harmed[m.Budget] > m.Budget.MaxFailures)
	}
	q.rechecking += n * one(m.Step == Recheck && !m.Rechecked)
	q.rechecked += n * one(m.Step == Done && m.Rechecked)
	q.neverChecked += n * one(m.wasNeverChecked())
	wave.uncheckedForLaterWaves += n * one(m.needsRecheck())
	wave.uncheckedForOwnWave += n * one(m.needsRecheckInOwnWave())
	wave.awaitingRepair += n * one(m.awaitsRepair())
	wave.putOff += n * one(m.isPutOff())
	wave.unknown += n * one(m.healthIsUnknown())
	wave.running += n * one(m.IsChanging())
	wave.running += n * one(m.Step == Verify && m.JustChanged)
	wave.holding += n * one(m.Step == Run || m.Step == Verify)
	wave.unapproved += n * one(r.Unapproved(m))
	if m.StandIn {
		wave = &q.waves[0]
	}
	wave.failed += n * one(m.Failed)
}

func one(b bool) int {
	if b {
		return 1
	}
	return 0
}

// queue is a heap of indexes of members. Among equals, the order is that of the document.
type queue struct {
	members []int
	compare func(a, b int) int
}

func (q *queue) add(i int)  { heap.Push(q, i) }
func (q *queue) first() int { return q.members[0] }

func (q *queue) take() int {
	i := q.first()
	heap.Pop(q)
	return i
}

// Len implements [heap.Interface].
func (q *queue) Len() int { return len(q.members) }

// Less implements [heap.Interface].
func (q *queue) Less(i, j int) bool {
	a, b := q.members[i], q.members[j]
	return cmp.Or(q.compare(a, b), a-b) < 0
}

// Swap implements [heap.Interface].
func (q *queue) Swap(i, j int) { q.members[i], q.members[j] = q.members[j], q.members[i] }

// Push implements [heap.Interface].
func (q *queue) Push(member any) {
	i, _ := member.(int)
	q.members = append(q.members, i)
}

// Pop implements [heap.Interface].
func (q *queue) Pop() any {
	q.members = q.members[:len(q.members)-1]
	return nil
}
