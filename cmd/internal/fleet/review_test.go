package fleet

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// harmful is the playbook that breaks every cluster on which it runs.
const harmful = "harmful"

// fakeChange is what a rollout has done to a fakeCluster.
type fakeChange struct {
	task     Task
	soakEnds time.Time
	undone   bool
	proof    string // "", "pending", "failed", "passed" or "dismissed"

	recovered bool // It was dismissed, and its rollout has found the cluster healthy since.
}

func (ch *fakeChange) unproven() bool {
	return !ch.undone && (ch.proof == "pending" || ch.proof == "failed")
}

// fakeCluster is a cluster with its run directory.
type fakeCluster struct {
	name    string
	wave    int
	removed bool // from the document
	offline bool
	changes []*fakeChange
}

func (c *fakeCluster) has(playbook string) bool {
	return slices.ContainsFunc(c.changes, func(ch *fakeChange) bool { return !ch.undone && ch.task.Playbook == playbook })
}

func (c *fakeCluster) standing(rollout string) Standing {
	s := Standing{Cluster: c.name, Wave: c.wave}
	for _, ch := range c.changes {
		unproven := &Unproven{SoakEnds: ch.soakEnds, Unhealthy: ch.proof == "failed", Budget: ch.task.Budget}
		if unproven.Unhealthy {
			unproven.SoakEnds = time.Time{}
		}
		if !ch.unproven() {
			unproven = nil
		}
		if ch.task.Rollout == rollout {
			s.LastRunTask, s.Changed, s.Own = ch.task.Number, !ch.undone, unproven
			s.Healthy = s.Changed && ch.proof == "passed"
			s.Dismissed = s.Changed && ch.proof == "dismissed"
		} else if unproven != nil && (s.Earlier == nil || !s.Earlier.Unhealthy) {
			s.Earlier = unproven
		}
	}
	return s
}

// controller plays a person and a machine that roll playbooks out to fake clusters, and checks every run
// against what is true of them.
type controller struct {
	*testing.T
	random   *rand.Rand
	now      time.Time
	waves    []Wave
	clusters []*fakeCluster
	stored   map[string][]byte // the last rollout of each playbook
	names    int               // that were given out
	diary    []string
}

func newController(t *testing.T, seed uint64) *controller {
	c := &controller{T: t, random: rand.New(rand.NewPCG(seed, 1)), now: epoch, stored: map[string][]byte{}}
	c.note("seed %d", seed)
	c.waves = []Wave{
		{Name: "canary", Parallel: 1, Soak: time.Hour},
		{Name: "staging", Parallel: 2, MaxFailures: c.random.IntN(2), Approval: c.random.IntN(3) == 0},
		{Name: "production", Parallel: 3, MaxFailures: c.random.IntN(3)},
	}
	for _, wave := range []int{0, 1, 1, 2, 2, 2} {
		c.clusters = append(c.clusters, &fakeCluster{name: c.newName(), wave: wave})
	}
	return c
}

func (c *controller) note(format string, args ...any) {
	c.diary = append(c.diary, fmt.Sprintf(format, args...))
}

func (c *controller) require(ok bool, problem string) {
	c.Helper()
	if !ok {
		c.Fatalf("%s, after:\n%s", problem, strings.Join(c.diary, "\n"))
	}
}

func (c *controller) newName() string {
	c.names++
	return fmt.Sprint("c", c.names)
}

func (c *controller) cluster(name string) *fakeCluster {
	return c.clusters[slices.IndexFunc(c.clusters, func(cluster *fakeCluster) bool { return cluster.name == name })]
}

func (c *controller) standings(rollout string) (list []Standing) {
	for _, cluster := range c.clusters {
		list = append(list, cluster.standing(rollout))
	}
	return list
}

// begin does what both programs do before they drive a rollout.
func (c *controller) begin(playbook string) *Rollout {
	f := &Fleet{Name: "f", Policy: Policy{Waves: slices.Clone(c.waves), Retries: 1, RetryAfter: time.Minute}}
	for _, cluster := range c.clusters {
		if !cluster.removed {
			f.Clusters = append(f.Clusters, Cluster{Name: cluster.name, Site: DefaultSite, Wave: cluster.wave})
		}
	}
	r := f.Rollout("rollout of "+c.newName(), playbook, c.now)
	after := Succession{SameOrder: true}
	if data := c.stored[playbook]; data != nil {
		require.NoError(c, json.Unmarshal(data, &after.Earlier))
	}
	r.Follow(after)
	r.Review(AllSites, c.standings(r.ID))
	return r
}

// do does a task as the process of a cluster would.
func (c *controller) do(t Task) Outcome {
	cluster := c.cluster(t.Cluster)
	own := cluster.standing(t.Rollout)
	switch {
	case t.Step == Run && own.LastRunTask == t.Number && own.Changed:
		return Changed
	case t.Step == Run && own.LastRunTask == t.Number:
		return Undone
	case t.Step == Verify && !own.Changed && own.Earlier == nil, t.AfterChange && !own.Changed:
		return Undone
	case cluster.offline:
		return Offline
	case t.Step == Verify:
		return c.verify(cluster, t)
	case t.Step == Recheck && cluster.has(harmful):
		return Unhealthy
	case t.Step == Recheck:
		return Healthy
	case cluster.has(t.Playbook):
		return NotDue
	case t.Step == Look:
		return Due
	}
	change := &fakeChange{task: t, soakEnds: c.now.Add(t.Soak)}
	if t.NeedsProof {
		change.proof = "pending"
	}
	cluster.changes = append(cluster.changes, change)
	return Changed
}

func (c *controller) verify(cluster *fakeCluster, t Task) Outcome {
	outcome, proof := Healthy, "passed"
	if cluster.has(harmful) {
		outcome, proof = Unhealthy, "failed"
	}
	for _, ch := range cluster.changes {
		if t.BeforeSoak && outcome == Healthy && ch.task.Rollout == t.Rollout {
			if ch.proof == "failed" { // The repaired cluster has yet to soak, as in the package work.
				ch.proof = "pending"
			}
			continue
		}
		if ch.proof == "dismissed" && ch.task.Rollout == t.Rollout {
			ch.recovered = outcome == Healthy
		}
		if ch.unproven() {
			c.require(ch.task.Rollout == t.Rollout || ch.proof == "failed" || !c.now.Before(ch.soakEnds), "a soak was cut short")
			ch.proof = proof
		}
	}
	return outcome
}

// checkRun checks a run that a rollout has decided to start.
func (c *controller) checkRun(t Task) {
	c.note("  run on %s, proof %v, budget %v", t.Cluster, t.NeedsProof, t.Budget)
	c.require(!c.cluster(t.Cluster).removed, "a cluster is changed that the document does not list")
	failed := map[Budget]int{}
	proven := false
	for _, cluster := range c.clusters {
		s := cluster.standing(t.Rollout)
		proven = proven || s.Healthy
		if s.Earlier != nil {
			c.require(s.Earlier.Unhealthy || cluster.offline, "a cluster is changed before an earlier change was verified")
		}
		counted := map[Budget]bool{}
		for _, ch := range cluster.changes {
			proven = proven || ch.recovered && !ch.undone && ch.task.Rollout == t.Rollout
			if ch.unproven() && ch.proof == "failed" && !counted[ch.task.Budget] {
				counted[ch.task.Budget] = true
				failed[ch.task.Budget]++
			}
		}
	}
	for budget, n := range failed {
		c.require(n <= budget.MaxFailures, "a cluster is changed although a halt stands")
	}
	isCanary := t.NeedsProof && t.Budget.Wave == "canary"
	c.require(isCanary || proven, "a cluster is changed although no canary has this change and is healthy")
}

// roll drives a rollout until it ends, or until it is killed after so many results.
func (c *controller) roll(playbook string, killAfter int) Phase {
	r := c.begin(playbook)
	c.note("roll %s out as %q, killed after %d", playbook, r.ID, killAfter)
	defer func() {
		data, err := json.Marshal(r)
		require.NoError(c, err)
		c.stored[playbook] = data
	}()
	running := r.Running()
	for steps := 0; ; steps++ {
		c.require(steps < 300, "the rollout does not end")
		d := r.Next(c.now)
		for _, t := range d.Start {
			if t.Step == Run {
				c.checkRun(t)
			}
		}
		running = append(running, d.Start...)
		switch {
		case steps == killAfter:
			for _, t := range running {
				if c.random.IntN(2) == 0 { // Its process outlives the rollout.
					c.do(t)
				}
			}
			return Working
		case len(running) > 0:
			i := c.random.IntN(len(running))
			outcome := c.do(running[i])
			c.note("  %s %s: %s", running[i].Step, running[i].Cluster, outcome)
			r.Record(running[i], Result{Outcome: outcome}, c.now)
			running = slices.Delete(running, i, i+1)
		case d.Phase == Approval:
			r.Approve("staging")
			r.Review(AllSites, c.standings(r.ID))
		case !d.Ended():
			c.now = d.Wake
		default:
			c.checkEnd(r, d.Phase)
			return d.Phase
		}
	}
}

func (c *controller) checkEnd(r *Rollout, phase Phase) {
	c.note("  %s", phase)
	for _, cluster := range c.clusters {
		if phase == Complete && !cluster.removed {
			c.require(cluster.has(r.Playbook), "a rollout is complete, but "+cluster.name+" lacks its change")
		}
	}
}

// meddle does one of the things that happen between two rollouts.
func (c *controller) meddle() {
	cluster := c.clusters[c.random.IntN(len(c.clusters))]
	if changed := slices.IndexFunc(c.clusters, func(c *fakeCluster) bool { return c.has(harmful) }); changed >= 0 && c.random.IntN(2) == 0 {
		cluster = c.clusters[changed]
	}
	what := []string{"roll back", "roll back", "rename", "move", "remove", "offline", "forget", "raise budget", "dismiss"}[c.random.IntN(9)]
	c.note("%s %s", what, cluster.name)
	switch what {
	case "roll back":
		for _, ch := range cluster.changes {
			ch.undone = true
		}
	case "rename":
		cluster.name = c.newName()
		c.note("  to %s", cluster.name)
	case "move":
		cluster.wave = c.random.IntN(len(c.waves))
	case "remove":
		cluster.removed = !cluster.removed
	case "offline":
		cluster.offline = !cluster.offline
	case "forget": // by an edit of the playbook, --restart, or Temporal's retention
		clear(c.stored)
	case "raise budget":
		c.waves[c.random.IntN(len(c.waves))].MaxFailures++
	case "dismiss":
		for _, ch := range cluster.changes {
			if ch.unproven() {
				ch.proof = "dismissed"
			}
		}
	}
}

// Whatever people do between rollouts, and wherever those are killed, no cluster is changed behind an unproven
// or broken one, or without a canary. And when all is repaired, nothing is stuck.
func TestRandomSequences(t *testing.T) {
	halts := 0
	for seed := range uint64(500) {
		c := newController(t, seed)
		for range 8 {
			killAfter := -1
			if c.random.IntN(3) == 0 {
				killAfter = c.random.IntN(16)
			}
			if c.roll([]string{harmful, harmful, "renew", "other"}[c.random.IntN(4)], killAfter) == Halted {
				halts++
			}
			for range c.random.IntN(3) {
				c.meddle()
			}
		}

		c.note("repair all")
		for _, cluster := range c.clusters {
			cluster.offline = false
			for _, ch := range cluster.changes {
				ch.undone = ch.undone || ch.task.Playbook == harmful
			}
		}
		c.roll("renew", -1) // This one may only find out that somebody has undone a run that was cut off.
		c.require(c.roll("renew", -1) == Complete, "the rollout is stuck although all clusters are healthy")
	}
	require.Greater(t, halts, 500, "the sequences must halt often to prove something")
}

func TestRollbackTakesTheLastWaveFirstWithinItsBudget(t *testing.T) {
	f := &Fleet{Policy: Policy{Waves: []Wave{
		{Name: "canary", Parallel: 1, Soak: time.Hour},
		{Name: "rest", Parallel: 1, MaxFailures: 1, Approval: true},
	}}}
	f.Clusters = []Cluster{{Name: "dev"}, {Name: "a", Wave: 1}, {Name: "b", Wave: 1}, {Name: "c", Wave: 1}}
	rollback := func(failing ...string) *world {
		w := &world{Rollout: f.Reversed().Rollback("id", "earlier", epoch), now: epoch, answers: map[string][]Outcome{}}
		for _, name := range failing {
			w.answers["run "+name] = []Outcome{Failed}
		}
		return w
	}
	rollback().expect(t, Complete, "run a, run b, run c, run dev")
	rollback("a").expect(t, Incomplete, "run a, run b, run c, run dev")
	rollback("a", "b").expect(t, Halted, "run a, run b")
}

func TestRotationWaitsForItsEarliestStage(t *testing.T) {
	w := newWorld([]Wave{{}, {}}, "dev", "a")
	for d := w.Next(epoch); !d.Ended(); d = w.Next(epoch) {
		for _, task := range d.Start {
			result := w.answer(task)
			if task.Step == Run { // A health check knows nothing of stages.
				result.NextStage = map[string]string{"dev": "sign", "a": LastStage}[task.Cluster]
			}
			w.Record(task, result, epoch)
		}
	}
	require.Equal(t, Staged, w.Phase())
	require.Equal(t, "sign", w.NextStage())
}
