package fleet

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// world drives a rollout with simulated clusters. Tasks end in the order in which they have started.
type world struct {
	*Rollout
	now       time.Time
	answers   map[string][]Outcome // by "STEP CLUSTER"; the last one stays; by default all goes well
	days      map[string]int       // until a cluster expires
	plan      string
	unhealthy string   // the cluster that a look finds unhealthy
	log       []string // the runs that were started, and the verifications after the soak
}

// newWorld takes the names of the clusters of each wave, separated by spaces.
func newWorld(waves []Wave, clusters ...string) *world {
	f := &Fleet{Name: "f", Policy: Policy{Waves: waves, Retries: 2, RetryAfter: time.Minute}}
	for w, names := range clusters {
		f.Waves[w].Name, f.Waves[w].Parallel = fmt.Sprint("w", w), max(1, waves[w].Parallel)
		for name := range strings.FieldsSeq(names) {
			f.Clusters = append(f.Clusters, Cluster{Name: name, Site: DefaultSite, Wave: w})
		}
	}
	return &world{Rollout: f.Rollout("id", "renew", epoch), now: epoch, answers: map[string][]Outcome{}, days: map[string]int{}, plan: "a"}
}

func (w *world) answer(t Task) Result {
	key := string(t.Step) + " " + t.Cluster
	r := Result{Outcome: map[Step]Outcome{Look: Due, Run: Changed, Verify: Healthy, Recheck: Healthy}[t.Step], Expires: epoch.AddDate(0, 0, w.days[t.Cluster])}
	if list := w.answers[key]; len(list) > 0 {
		r.Outcome, w.answers[key] = list[0], list[min(1, len(list)-1):]
	}
	r.LastDays = w.days[t.Cluster] != 0 && r.Expires.Before(w.now.AddDate(0, 0, 10))
	if t.Expect != "" && t.Expect != w.plan {
		r.Outcome = Due
	}
	if r.Outcome == Due {
		r.Plan, r.UnhealthyBefore = w.plan, t.Cluster == w.unhealthy
	}
	return r
}

// drive goes on until the rollout ends or needs a person, and returns what was started meanwhile.
func (w *world) drive() (Phase, string) {
	w.log = nil
	for running := w.Running(); ; {
		d := w.Next(w.now)
		for _, t := range d.Start {
			if running = append(running, t); t.Step == Run || t.Step == Verify && !t.BeforeSoak {
				w.log = append(w.log, fmt.Sprintf("%s %s", t.Step, t.Cluster))
			}
		}
		switch {
		case len(running) > 0:
			w.Record(running[0], w.answer(running[0]), w.now)
			running = running[1:]
		case !d.Wake.IsZero():
			w.now = d.Wake
		default:
			return d.Phase, strings.Join(w.log, ", ")
		}
	}
}

func (w *world) expect(t *testing.T, phase Phase, log string) {
	t.Helper()
	gotPhase, gotLog := w.drive()
	assert.Equal(t, log, gotLog)
	assert.Equal(t, phase, gotPhase)
}

func TestEarliestExpiryGoesFirstWithinItsWave(t *testing.T) {
	w := newWorld([]Wave{{Soak: time.Hour}, {}}, "dev", "a b c")
	w.days = map[string]int{"dev": 9, "a": 5, "b": 7, "c": 1}
	w.expect(t, Complete, "run dev, verify dev, run c, verify c, run a, verify a, run b, verify b")
	assert.Equal(t, epoch.Add(time.Hour), w.now)
}

func TestFirstDueClusterStandsInForTheCanary(t *testing.T) {
	w := newWorld([]Wave{{Soak: time.Hour}, {Parallel: 5, MaxFailures: 5}}, "dev", "a b c")
	w.days["a"], w.answers["look dev"], w.answers["verify b"] = 1, []Outcome{NotDue}, []Outcome{Healthy, Unhealthy}
	w.expect(t, Halted, "run b, verify b") // with the budget of the first wave
	assert.Equal(t, epoch.Add(time.Hour), w.now)
}

func TestCanaryThatIsGoneAfterItsChangeHalts(t *testing.T) {
	w := newWorld([]Wave{{}, {}}, "dev", "a")
	w.answers["verify dev"] = []Outcome{Offline}
	w.expect(t, Halted, "run dev, verify dev, verify dev, verify dev")
	w.Continue()
	w.expect(t, Halted, "verify dev")
	w.Continue()
	delete(w.answers, "verify dev")
	w.expect(t, Complete, "verify dev, run a, verify a")
}

func TestBudgetHoldsUntilTheFailuresAreMended(t *testing.T) {
	w := newWorld([]Wave{{MaxFailures: 1}}, "a b c d")
	w.days = map[string]int{"a": 1, "b": 2, "c": 3, "d": 4}
	w.answers["run a"], w.answers["run b"] = []Outcome{Failed}, []Outcome{Manual, Manual, NotDue}
	w.expect(t, Halted, "run a, run b")
	assert.Equal(t, "a", w.FirstLeft().Name)
	w.Continue()
	w.expect(t, Halted, "run a, run b")
	w.Continue()
	w.expect(t, Incomplete, "run a, run b, run c, verify c, run d, verify d")
}

func TestClustersThatArePutOffBlockNobodyWithinTheBudget(t *testing.T) {
	w := newWorld([]Wave{{MaxFailures: 2}, {}}, "off busy dev", "later prod")
	w.answers = map[string][]Outcome{"look off": {Offline}, "run busy": {Busy, Changed}, "look later": {Postponed, Postponed, Due}}
	w.expect(t, Incomplete, "run busy, run dev, verify dev, run prod, verify prod, run busy, verify busy, run later, verify later")
	assert.Equal(t, 3, w.Members[0].Tasks)
	w.Continue()
	delete(w.answers, "look off")
	w.expect(t, Complete, "run off, verify off")
}

func TestAbsentSiteIsAskedOncePerTry(t *testing.T) {
	w := newWorld([]Wave{{}}, "a b c near")
	w.Looks, w.Retries = 1, 0
	for i := range 3 {
		w.Members[i].Site = "far"
	}
	w.answers["look a"] = []Outcome{Absent}
	w.expect(t, Incomplete, "run near, verify near")
	assert.Equal(t, Absent, w.Members[2].Outcome)
}

func TestApprovalIsForThePlansThatWereSeen(t *testing.T) {
	w := newWorld([]Wave{{}, {Approval: true}}, "dev", "prod")
	w.answers["look dev"] = []Outcome{NotDue}
	w.expect(t, Approval, "") // also as a stand-in
	assert.Equal(t, []int{0, 1}, []int{w.Approve("w0"), w.Approve("w1")})
	w.plan = "b"
	w.expect(t, Approval, "run prod")
	assert.False(t, w.Members[1].Changed)
	w.Approve("w1")
	w.expect(t, Complete, "run prod, verify prod")
}

func TestCancelStartsNothingNew(t *testing.T) {
	w := newWorld([]Wave{{}}, "a b")
	for _, look := range w.Next(epoch).Start {
		w.Record(look, w.answer(look), epoch)
	}
	require.Len(t, w.Next(epoch).Start, 1)
	w.Cancel()
	w.expect(t, Cancelled, "")
	assert.True(t, w.Members[0].Changed)
	w.Continue()
	w.expect(t, Complete, "verify a, run b, verify b")
}

// Whatever clusters answer, in whatever order: a rollout that is stored and read after every call
// decides as one that is not, keeps its limits, and ends.
func TestRandomRollouts(t *testing.T) {
	outcomes := map[Step][]Outcome{
		Look:    {Due, Due, Due, Due, NotDue, Offline, Postponed, Failed, Absent},
		Run:     {Changed, Changed, Changed, Changed, Changed, NotDue, Due, Busy, Failed, Lost, Absent},
		Verify:  {Healthy, Healthy, Healthy, Healthy, Offline, Unhealthy, Attention},
		Recheck: {Healthy, Healthy, Healthy, Healthy, Healthy, Healthy, Offline, Unhealthy, Absent},
	}
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		wave := func() Wave {
			return Wave{Parallel: random.IntN(4), MaxFailures: random.IntN(3), Soak: time.Duration(random.IntN(2)) * time.Hour, Approval: random.IntN(4) == 0}
		}
		w, stored := newWorld([]Wave{wave(), wave(), wave()}, "a b", "c d e", "f g h i"), new(Rollout)
		for i := range w.Members {
			w.Members[i].Site = []string{"", "x", "y"}[random.IntN(3)]
		}
		for steps, again := 0, 1; ; steps++ {
			require.Less(t, steps, 1000, "seed %d", seed)
			data, err := json.Marshal(w.Rollout)
			require.NoError(t, err)
			*stored = Rollout{}
			require.NoError(t, json.Unmarshal(data, stored))
			halted, d := w.HaltedBy() >= 0, w.Next(w.now)
			require.Equal(t, d, stored.Next(w.now), "seed %d", seed)
			for _, task := range d.Start {
				m := w.Members[w.queues.byName[task.Cluster]]
				require.True(t, !halted || m.Failed || task.Step != Run, "seed %d: the budget is spent", seed)
				if task.Step == Run {
					require.False(t, m.Changed || w.Unapproved(m) || m.Wave > w.Open, "seed %d: %+v", seed, m)
					require.LessOrEqual(t, w.queues.waves[m.Wave].running, w.Waves[m.Wave].Parallel)
					require.True(t, m.Wave == 0 || m.StandIn || slices.ContainsFunc(w.Members, func(m Member) bool { return m.Outcome == Healthy }), "seed %d: no canary", seed)
				}
			}
			if running := w.Running(); len(running) > 0 {
				task := running[random.IntN(len(running))]
				result := Result{Outcome: outcomes[task.Step][random.IntN(len(outcomes[task.Step]))], Expires: epoch.AddDate(0, 0, random.IntN(3))}
				result.UnhealthyBefore = task.Step == Look && random.IntN(4) == 0
				w.Record(task, result, w.now)
				w.Record(task, Result{Outcome: Failed}, w.now) // delivered twice
			} else if d.Phase == Approval {
				require.Positive(t, w.Approve(w.Waves[w.AwaitsApproval()].Name))
			} else if !d.Ended() {
				require.True(t, d.Wake.After(w.now), "seed %d: %s for ever", seed, d.Phase)
				w.now = d.Wake
			} else if again--; again >= 0 {
				w.Continue()
			} else {
				require.True(t, d.Phase == Halted || w.Outlook(w.now).WaitsFor != nil || !slices.ContainsFunc(w.Members, func(m Member) bool { return m.Step != Done }), "seed %d: a cluster was forgotten", seed)
				break
			}
		}
	}
}

func BenchmarkRollout(b *testing.B) {
	for _, n := range []int{500, 5000} {
		var names strings.Builder
		for i := range n {
			fmt.Fprint(&names, " c", i)
		}
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				phase, _ := newWorld([]Wave{{}, {Parallel: 50}}, "dev", names.String()).drive()
				require.Equal(b, Complete, phase)
			}
		})
	}
}
