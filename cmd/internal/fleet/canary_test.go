package fleet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// again replaces the rollout by the one that the same command begins.
func (w *world) again(dismiss ...string) {
	f := &Fleet{Policy: w.Policy}
	for _, m := range w.Members {
		f.Clusters = append(f.Clusters, Cluster{Name: m.Name, Site: DefaultSite, Wave: m.Wave})
	}
	earlier := w.Rollout
	w.Rollout = f.Rollout("next", earlier.Playbook, w.now)
	w.Follow(Succession{Earlier: earlier, SameOrder: true, Dismiss: dismiss})
}

func TestClusterWithOlderDamageHaltsUntilItIsDismissed(t *testing.T) {
	w := newWorld([]Wave{{}, {Parallel: 3, MaxFailures: 3}}, "dev", "a b")
	w.answers["verify dev"] = []Outcome{Attention}
	w.answers["recheck dev"] = []Outcome{Attention}
	w.expect(t, Halted, "run dev, verify dev")
	w.again("dev")
	w.expect(t, Complete, "run a, verify a, run b, verify b") // The next cluster is the canary.
}

// An earlier attempt, of which nothing is stored, has broken a cluster. So the playbook has nothing to do there.
func TestBrokenClusterHaltsARolloutThatRemembersNothing(t *testing.T) {
	for name, w := range map[string]*world{
		"a canary":         newWorld([]Wave{{}, {MaxFailures: 5}}, "broken", "a b"),
		"a later wave":     newWorld([]Wave{{}, {}, {}}, "done", "broken", "a"),
		"no waves":         newWorld([]Wave{{}}, "a broken b"),
		"nothing else due": newWorld([]Wave{{}, {}}, "done", "broken"),
	} {
		t.Run(name, func(t *testing.T) {
			w.answers = map[string][]Outcome{"look done": {NotDue}, "look broken": {NotDue}, "recheck broken": {Unhealthy}}
			w.expect(t, Halted, "")
			assert.Equal(t, "broken", w.Harmed()[0].Name)
		})
	}
}

func TestEveryChangeIsCheckedBeforeItsPlaceIsGivenAway(t *testing.T) {
	w := newWorld([]Wave{{MaxFailures: 1, Soak: time.Hour}}, "a b c")
	w.answers = map[string][]Outcome{"verify a": {Unhealthy}, "verify b": {Unhealthy}}
	w.expect(t, Halted, "run a, run b")
	assert.Equal(t, epoch, w.now, "the soak does not delay that")
}

func TestCanaryFailsWhileALaterWaveSoaks(t *testing.T) {
	for _, outcome := range []Outcome{Undone, Unhealthy} {
		w := newWorld([]Wave{{}, {Soak: time.Hour}, {}}, "dev", "staging", "prod")
		w.answers["recheck dev"] = []Outcome{Healthy, outcome}
		w.expect(t, Halted, "run dev, verify dev, run staging, verify staging")
	}
}

func TestLaterWavesWaitForACanaryThatIsPutOff(t *testing.T) {
	for _, outcome := range []Outcome{Postponed, Offline} {
		w := newWorld([]Wave{{}, {}}, "dev", "soon later")
		w.days = map[string]int{"soon": 1, "later": 20}
		w.answers["look dev"] = []Outcome{outcome}
		w.expect(t, Incomplete, "")
		assert.Equal(t, Outlook{WaitsFor: []string{"dev"}, Starving: []string{"soon"}}, w.Outlook(w.now))
		w.again("dev")
		w.expect(t, Incomplete, "run soon, verify soon, run later, verify later")
	}
}

func TestForecast(t *testing.T) {
	forecast := func(canary Result) Outlook {
		plans := map[string]Result{"dev": canary, "a": {Outcome: Due, Expires: epoch.AddDate(0, 0, 10)}}
		return newWorld([]Wave{{Soak: time.Hour}, {Approval: true}}, "dev", "a").Forecast(plans, epoch)
	}
	assert.Zero(t, forecast(Result{Outcome: Due}))
	assert.Equal(t, Outlook{StandIn: "a"}, forecast(Result{Outcome: NotDue}))
	assert.Equal(t, Outlook{WaitsFor: []string{"dev"}}, forecast(Result{Outcome: Postponed, Opens: epoch.AddDate(0, 0, 1)}))
	assert.Equal(t, []string{"a"}, forecast(Result{Outcome: Postponed, Opens: epoch.AddDate(0, 0, 9)}).Starving)
}

func TestForecastNamesABrokenCanary(t *testing.T) {
	plans := map[string]Result{"dev": {Outcome: NotDue, UnhealthyBefore: true}, "a": {Outcome: Due}}
	assert.Equal(t, Outlook{HaltsAt: []string{"dev"}}, newWorld([]Wave{{}, {}}, "dev", "a").Forecast(plans, epoch))
}

// The playbook is always due, so it is due on the cluster that an earlier attempt has broken, too.
func TestUnhealthyClusterThatIsDueGoesFirst(t *testing.T) {
	start := func(afterwards Outcome) *world {
		w := newWorld([]Wave{{Parallel: 3}}, "a sick b")
		w.days = map[string]int{"a": 1, "b": 2, "sick": 3}
		w.unhealthy = "sick"
		w.answers["verify sick"] = []Outcome{afterwards}
		return w
	}
	start(Attention).expect(t, Halted, "run sick, verify sick")
	start(Healthy).expect(t, Complete, "run sick, verify sick, run a, run b, verify a, verify b")
}

func TestLimitDoesNotGetPastDamageInTheSameWave(t *testing.T) {
	limited := func(health Outcome, daysLeft int) *world {
		w := newWorld([]Wave{{}}, "a")
		w.Review(AllSites, []Standing{{Cluster: "other", Unselected: true}})
		w.answers["recheck other"], w.days["other"] = []Outcome{health}, daysLeft
		return w
	}
	limited(Unhealthy, 5).expect(t, Halted, "")
	limited(Healthy, 5).expect(t, Complete, "run a, verify a")
	limited(Offline, 5).expect(t, Complete, "run a, verify a")
	limited(Unhealthy, -1).expect(t, Complete, "run a, verify a") // It has expired.
}

func TestSoakThatAClusterWillNotSurvive(t *testing.T) {
	w := newWorld([]Wave{{Soak: 72 * time.Hour}, {}}, "dev", "a")
	w.days["a"] = 2
	d := w.Next(epoch)
	for ; d.Start != nil; d = w.Next(epoch) {
		assert.False(t, w.StarvesInSoak(d))
		for _, task := range d.Start {
			w.Record(task, w.answer(task), epoch)
		}
	}
	assert.True(t, w.StarvesInSoak(d))
}

func TestHaltedRolloutLooksAgainAtTheClustersThatWait(t *testing.T) {
	for step, outcome := range map[string]Outcome{"run": Failed, "verify": Unhealthy} {
		w := newWorld([]Wave{{}, {}}, "dev", "renewed waiting")
		w.answers[step+" dev"] = []Outcome{outcome}
		phase, _ := w.drive()
		assert.Equal(t, Halted, phase)

		w.answers["look renewed"] = []Outcome{NotDue}
		w.days = map[string]int{"dev": 20, "renewed": 365, "waiting": 9}
		w.again()
		phase, log := w.drive()
		assert.Equal(t, Halted, phase)
		assert.NotRegexp(t, "renewed|waiting", log)
		assert.Equal(t, NotDue, w.Members[1].Outcome)
		assert.Equal(t, epoch.AddDate(0, 0, 9), w.Members[2].Expires)

		delete(w.answers, step+" dev")
		w.again()
		phase, log = w.drive()
		assert.Equal(t, Complete, phase)
		assert.Contains(t, log, "verify dev, run waiting")
	}
}

func TestClusterThatExpiresInAHaltDoesNotPreventAnotherTry(t *testing.T) {
	w := newWorld([]Wave{{}, {}}, "dev", "failed expired")
	w.days = map[string]int{"failed": 1, "expired": 2}
	w.answers["run failed"] = []Outcome{Failed, Changed}
	w.expect(t, Halted, "run dev, verify dev, run failed")

	w.unhealthy, w.days["expired"] = "expired", -1
	w.again()
	w.expect(t, Complete, "run failed, verify failed, run expired, verify expired")
}

func TestRolloutThatWaitsForAnApprovalLooksAgain(t *testing.T) {
	w := newWorld([]Wave{{}, {Approval: true}}, "dev", "renewed waiting")
	w.days = map[string]int{"dev": 25, "renewed": 20, "waiting": 29}
	w.expect(t, Approval, "run dev, verify dev")
	require.False(t, w.HasLastDays())

	w.now = w.now.AddDate(0, 0, 20)
	w.answers["look renewed"] = []Outcome{NotDue}
	w.days["renewed"] = 365
	w.again()
	w.expect(t, Approval, "")
	assert.Equal(t, []bool{true, false, true}, []bool{w.Members[0].LastDays, w.Members[1].LastDays, w.Members[2].LastDays})
	assert.Equal(t, Healthy, w.Members[0].Outcome)
	assert.Equal(t, Plans{"waiting": "a"}, w.WaitingPlans())

	w.plan = "b"
	w.again()
	w.expect(t, Approval, "")
	assert.Equal(t, Plans{"waiting": "a"}, w.WaitingPlans(), "nobody has seen the new plan")

	w.again()
	assert.Equal(t, 1, w.ApproveShown("w1", Plans{"waiting": "a"}))
	w.expect(t, Approval, "run waiting") // The run finds another plan, and changes nothing.

	w.again()
	assert.Equal(t, 1, w.ApproveShown("w1", Plans{"waiting": "b"}))
	w.expect(t, Complete, "run waiting, verify waiting")
}

func TestUnapprovedClusterHoldsLaterWavesWhileItsWindowIsClosed(t *testing.T) {
	for _, outcome := range []Outcome{Postponed, Busy, Offline, Failed} {
		w := newWorld([]Wave{{}, {Approval: true, MaxFailures: 1}, {}}, "dev", "prod", "rest")
		w.expect(t, Approval, "run dev, verify dev")
		w.answers["look prod"] = []Outcome{outcome}
		w.again()
		w.expect(t, Approval, "")
		assert.Equal(t, Plans{"prod": "a"}, w.WaitingPlans())
	}
}
