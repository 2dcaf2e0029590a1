package engine_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestRandomRuns runs random plays with random failures and interrupts, and checks
// invariants of every run. Each run is resumed from its end, and from a random event at
// which the controller might have been killed; that run is resumed in the same way.
// Once nothing fails any more, the result must be the same as without failures.
func TestRandomRuns(t *testing.T) {
	t.Parallel()
	reverted, partial, ok, resumed, tolerated := 0, 0, 0, 0, 0
	for seed := range int64(seeds()) {
		r := rand.New(rand.NewSource(seed))
		plays := acceptedPlays(t, r)
		w := newWorld()
		for _, h := range []string{"m1", "m2", "m3"} {
			for s := range 12 {
				for verb, chance := range map[string]float64{"get": 0.02, "set": 0.08, "say": 0.08, "undo": 0.1, "unsay": 0.1} {
					if r.Float64() < chance {
						w.fail[fmt.Sprintf("%s %s k%d", h, verb, s)] = []int{-1, 1, 2}[r.Intn(3)]
					}
				}
				if r.Float64() < 0.1 {
					w.fail[fmt.Sprintf("%s %s k%d%s", []string{"controller", "m2"}[r.Intn(2)], []string{"set", "undo"}[r.Intn(2)], s, h)] = -1
				}
				if r.Float64() < 0.2 {
					w.keys[fmt.Sprintf("%s/k%d", h, s)] = "done"
				}
			}
			if r.Float64() < 0.03 {
				w.fail[h+" dial"] = -1
			}
		}
		run := w.runner()
		ctx, cancel := context.WithCancel(context.Background())
		dies, ends, events := 1+r.Intn(60), 0, 0
		if r.Float64() < 0.1 {
			ends = r.Intn(40)
		}
		var killed *world
		w.emit = func(engine.Event) error {
			switch events++; events {
			case ends:
				cancel()
			case dies:
				killed = w.now()
			}
			return nil
		}
		before, start := fmt.Sprint(w.keys), maps.Clone(w.keys)
		plan := compile(t, plays)
		rep := run.Run(ctx, plan, engine.Origin{})
		stopped := ctx.Err() != nil
		cancel()
		note := fmt.Sprintf("seed %d\n%s\n%s\n%s", seed, plays, strings.Join(w.log, "\n"), rep.Outcome)
		checkIntents(t, w, note)
		checkReports(t, w, rep, note)
		checkReplay(t, w, rep, note)
		checkReverts(t, w, plan, rep, stopped, note)
		good := newWorld()
		good.keys = start
		require.NoError(t, good.run(t, plays).Err)
		if rep.Outcome == engine.OutcomeOK {
			require.True(t, w.tolerated() || good.state(plays) == w.state(plays), note)
		} else {
			checkResume(t, w.now(), good, plays, 0, note)
		}
		if killed != nil {
			resumed++
			checkResume(t, killed, good, plays, 1+r.Intn(30), note+fmt.Sprintf("\nkilled after event %d", dies))
		}
		if w.tolerated() {
			tolerated++
		}
		switch rep.Outcome {
		case engine.OutcomeReverted, engine.OutcomeUnchanged:
			reverted++
			require.Equal(t, before, fmt.Sprint(w.keys), "everything is as before\n%s", note)
		case engine.OutcomePartial:
			partial++
		case engine.OutcomeOK:
			ok++
			require.NoError(t, rep.Err, note)
			require.Empty(t, rep.Left, note)
		}
	}
	require.Greater(t, min(reverted, partial, ok, resumed, tolerated), 10, "the seeds reach every outcome: %d %d %d %d %d", reverted, partial, ok, resumed, tolerated)
}

// seeds is how many random playbooks are run.
func seeds() int {
	if os.Getenv("FAULTS") == "all" {
		return 10_000
	}
	return 300
}

// tolerated reports whether a step has failed with on_error: warn. What it would have
// changed is missing then, also after a resumed run.
func (w *world) tolerated() bool {
	return slices.ContainsFunc(w.events, func(e engine.Event) bool { return e.Tolerated })
}

// now returns the world as it is, with nothing that fails.
func (w *world) now() *world {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := newWorld()
	out.keys, out.events = maps.Clone(w.keys), slices.Clone(w.events)
	return out
}

// checkResume resumes a run, kills it at its event dies unless that is 0, and resumes
// it again.
func checkResume(t *testing.T, w, good *world, plays string, dies int, note string) {
	t.Helper()
	var before engine.Past
	var killed *world
	w.emit = func(engine.Event) error {
		if dies--; dies == 0 {
			killed = w.now()
		}
		return nil
	}
	for _, w := range []*world{w, nil} {
		if w == nil {
			w = killed
		}
		if w == nil {
			return // it ended earlier
		}
		tolerated := w.tolerated()
		rep := w.again(t, plays, &before)
		note += "\nthen\n" + strings.Join(w.log, "\n")
		require.NoError(t, rep.Err, note)
		require.Empty(t, rep.Left, note)
		require.True(t, tolerated || good.state(plays) == w.state(plays), note)
		if tolerated {
			return
		}
	}
}

var runsOnce = regexp.MustCompile(`\$\{vars.letter\}(\d+)'\}.*, once: true`)

// state returns which keys are set on which hosts. Steps that run once may have run on any.
func (w *world) state(plays string) string {
	state := maps.Clone(w.keys)
	for _, step := range runsOnce.FindAllStringSubmatch(plays, -1) {
		for _, host := range []string{"m1", "m2", "m3"} {
			if v, ok := state[host+"/k"+step[1]]; ok {
				delete(state, host+"/k"+step[1])
				state["any/k"+step[1]] = v
			}
		}
	}
	return fmt.Sprint(state)
}

// acceptedPlays returns random plays in which no gate stands between a command and a later play.
func acceptedPlays(t *testing.T, r *rand.Rand) string {
	t.Helper()
	for {
		plays := randomPlays(r)
		if _, err := compiler(t, plays).Compile(); err == nil || !strings.Contains(err.Error(), "which may be the cleanup") {
			return plays
		}
	}
}

// randomPlays returns one to three plays. Every step has its own key, so reverting it
// means deleting that key.
func randomPlays(r *rand.Rand) string {
	var b strings.Builder
	b.WriteString("plays:\n")
	step, once := 0, map[int]bool{}
	for p := range 1 + r.Intn(3) {
		fmt.Fprintf(&b, "- name: p%d\n  hosts: %s\n  serial: %s\n  on_failure: %s\n  vars: {letter: k}\n  steps:\n", p,
			[]string{"all", "m2", "[m1, m3]"}[r.Intn(3)], []string{"1", "2", "all", "50%", "[1, all]"}[r.Intn(5)],
			[]string{"rollback", "rollback", "rollback", "isolate", "isolate\n  max_failures: 1", "stop", "continue", "continue\n  max_failures: 0"}[r.Intn(8)])
		if r.Intn(5) == 0 {
			fmt.Fprintf(&b, "  - {id: later%d, action: later, when: host.name == 'm%d'}\n", p, 1+r.Intn(3))
		}
		for range 1 + r.Intn(4) {
			action := []string{"put, with: {", "put, with: {", "put, with: {", "put, with: {", "command, with: {undo: true, ", "command, with: {harmless: true, "}[r.Intn(6)]
			key, each, on := fmt.Sprint(step), r.Intn(6) == 0, ""
			if each {
				key = "${item}"
			}
			if r.Intn(8) == 0 { // on a machine that others use as well, so each host has its own key there
				key, on = key+"${host.name}", []string{", on: controller", ", on: m2"}[r.Intn(2)]
			}
			fmt.Fprintf(&b, "  - {id: s%d, action: %skey: '${vars.letter}%s'}%s, retry: {attempts: %d}", step, action, key, on, 1+r.Intn(3))
			if each {
				fmt.Fprintf(&b, ", each: [%d, %d, %d]", step+100, step, step+200)
			}
			if step > 0 && r.Intn(4) == 0 {
				if other := r.Intn(step); !once[other] { // whether that has changed depends on the host on which it runs
					fmt.Fprintf(&b, ", when: steps.s%d.changed", other)
				}
			}
			if once[step] = !each && on == "" && r.Intn(8) == 0; once[step] {
				b.WriteString(", once: true")
			}
			if r.Intn(4) == 0 {
				b.WriteString(", on_error: warn")
			}
			b.WriteString("}\n")
			step++
		}
	}
	return b.String()
}

// checkIntents: nothing is applied without an intent before it.
func checkIntents(t *testing.T, w *world, note string) {
	t.Helper()
	intents := map[string]int{}
	for _, e := range w.events {
		at := e.Host + "/" + e.Step
		switch {
		case e.Kind == engine.StepIntent:
			require.True(t, e.Kind.Durable())
			require.NotEmpty(t, e.Changes)
			intents[at]++
		case e.Kind == engine.CommandRun && (strings.HasPrefix(e.Argv, "set ") || strings.HasPrefix(e.Argv, "say ")):
			require.Equal(t, 1, intents[at], "one intent for each Apply of %s\n%s", at, note)
			intents[at]--
		}
	}
}

// checkReports: each started step has one report and one final event, and steps that
// failed are listed as left.
func checkReports(t *testing.T, w *world, rep *engine.Report, note string) {
	t.Helper()
	ends := []engine.Kind{engine.StepOK, engine.StepChanged, engine.StepFailed, engine.StepSkipped}
	started, ended := map[string]int{}, map[string]int{}
	for _, e := range w.events {
		at := e.Host + "/" + e.Step
		if e.Kind == engine.StepStarted {
			started[at]++
		}
		if slices.Contains(ends, e.Kind) {
			ended[at]++
		}
	}
	require.Equal(t, started, ended, note)
	reports := map[string]int{}
	for host, list := range rep.Steps {
		for _, s := range list {
			reports[host+"/"+s.ID]++
			unreverted := slices.ContainsFunc(w.events, func(e engine.Event) bool {
				return e.Kind == engine.RevertFailed && e.CutOff && e.Host == host && e.Step == s.ID
			})
			require.Equal(t, s.Status == engine.StatusFailed && !s.Tolerated || unreverted || s.Status == engine.StatusReverted, slices.Contains(rep.Left, host+"/"+s.ID), "%s/%s %s\n%s", host, s.ID, s.Status, note)
		}
	}
	require.Equal(t, started, reports, note)
	last := w.events[len(w.events)-1]
	require.Equal(t, engine.RunFinished, last.Kind)
}

// checkReplay: the events have all that the report says about the hosts.
func checkReplay(t *testing.T, w *world, rep *engine.Report, note string) {
	t.Helper()
	replay := engine.Replay{Registry: registry()}
	for _, e := range w.events {
		replay.Add(e)
	}
	got := replay.Report()
	require.Equal(t, []any{rep.Run.ID, rep.Run.Plan, rep.Outcome, rep.Left, rep.Order}, []any{got.Run.ID, got.Run.Plan, got.Outcome, got.Left, got.Order}, note)
	for _, name := range rep.Order {
		if rep.Hosts[name].Unreachable && !got.Hosts[name].Unreachable {
			continue // the run ended before a play would have said that this host cannot be reached
		}
		require.Equal(t, hostFacts(rep, name), hostFacts(got, name), "%s\n%s", name, note)
	}
}

// hostFacts are the parts of a report on a host that a log has, too.
func hostFacts(rep *engine.Report, name string) []any {
	h := rep.Hosts[name]
	facts := []any{h.Outcome, h.Findings, h.Unreachable, h.Due, fmt.Sprint(h.Err)}
	for _, s := range rep.Steps[name] {
		facts = append(facts, []any{s.ID, s.Action, s.Play, s.Status, s.Reason, s.Disabled, s.Tolerated, s.Verb, s.Changes, s.Done, s.Warnings, s.Duration})
	}
	return facts
}

// checkReverts: in a failed batch with rollback, every applied step is reverted once,
// in reverse order; otherwise none is. A run that is stopped at once reverts nothing,
// unless it had already started to.
func checkReverts(t *testing.T, w *world, plan *engine.Plan, rep *engine.Report, stopped bool, note string) {
	t.Helper()
	policy := map[string]string{}
	for _, p := range plan.Plays {
		policy[p.Name] = p.OnFailure
	}
	for host, report := range rep.Hosts {
		var applied, undone []string // of the last play that worked on the host
		play := ""
		for _, e := range w.events {
			if e.Host != host || e.Step == "" {
				continue
			}
			if e.Play != play {
				require.Empty(t, undone, "a run ends with the batch that is reverted\n%s", note)
				play, applied = e.Play, nil
			}
			switch {
			case e.Kind == engine.CommandRun && (strings.HasPrefix(e.Argv, "set ") || strings.HasPrefix(e.Argv, "say ")) && !strings.HasSuffix(e.Argv, " harmless") && !slices.Contains(applied, e.Step):
				applied = append(applied, e.Step)
			case e.Kind == engine.CommandRun && (strings.HasPrefix(e.Argv, "undo ") || strings.HasPrefix(e.Argv, "unsay ")):
				undone = append(undone, e.Step)
			case e.Tolerated && e.Kind != engine.StepFailed && e.Kind != engine.StepReverting: // reverted alone
				alone := func(step string) bool { return step == e.Step }
				applied, undone = slices.DeleteFunc(applied, alone), slices.DeleteFunc(undone, alone)
			}
		}
		if stopped && len(undone) == 0 {
			continue
		}
		if report.Err != nil && (policy[play] == "rollback" || policy[play] == "isolate") && play == lastPlay(w, host) {
			applied = slices.DeleteFunc(applied, func(step string) bool { return isReliedOn(w, plan, host, step) })
			slices.Reverse(applied)
			require.Equal(t, strings.Join(applied, " "), strings.Join(undone, " "), "%s\n%s", host, note)
		} else {
			require.Empty(t, undone, "%s\n%s", host, note)
		}
	}
}

// isReliedOn reports whether a step has run once on a host, and another host of its batch has succeeded with that result.
func isReliedOn(w *world, plan *engine.Plan, host, step string) bool {
	hasNoResult := func(e engine.Event) bool { return e.Host == host && e.Step == step && e.Kind == engine.StepFailed }
	if slices.ContainsFunc(w.events, hasNoResult) {
		return false
	}
	for _, p := range plan.Plays {
		if p.OnFailure != "isolate" || !slices.ContainsFunc(p.Steps, func(s engine.PlannedStep) bool { return s.ID == step && s.Once }) {
			continue
		}
		batch := p.Batches[slices.IndexFunc(p.Batches, func(hosts []string) bool { return slices.Contains(hosts, host) })]
		return slices.ContainsFunc(batch, func(other string) bool {
			hasSkipped := func(e engine.Event) bool { return e.Host == other && e.Step == step && e.Kind == engine.StepSkipped }
			hasFailed := func(e engine.Event) bool {
				return e.Host == other && e.Play == p.Name && e.Kind == engine.StepFailed && !e.Tolerated
			}
			return slices.ContainsFunc(w.events, hasSkipped) && !slices.ContainsFunc(w.events, hasFailed)
		})
	}
	return false
}

// lastPlay returns the play in which the host was last finished.
func lastPlay(w *world, host string) string {
	play := ""
	for _, e := range w.events {
		if e.Host == host && e.Kind == engine.HostFinished {
			play = e.Play
		}
	}
	return play
}
