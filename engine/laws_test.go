package engine_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand"
	"slices"
	"strings"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestInterruptedLikeUninterrupted runs random playbooks once without interruption. Then it kills, stops
// or cancels them at random events, several times, and resumes them. Hosts, commands and outcome
// must be the same. A rollback, at the end or after any interruption, must leave only what it names.
func TestInterruptedLikeUninterrupted(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for seed := range int64(seeds() / 2) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewSource(seed))
			plays, broken := lawfulPlays(r)
			plan := compileLawful(t, plays)
			start := func() *operation {
				return &operation{t: t, plan: plan, broken: broken, seen: seen, keys: map[string]string{"m1/f1m1": "done", "m2/f2m2": "done"}, note: fmt.Sprintf("seed %d\n%s%v", seed, plays, broken)}
			}
			oracle := start()
			want := oracle.attempt("", 0)
			seen[string(want.Outcome)]++
			for range 4 {
				op := start()
				var got *engine.Report
				for cuts := 1 + r.Intn(4); got == nil; cuts-- {
					how := []string{"kill", "kill", "kill before", "stop", "cancel"}[r.Intn(5)]
					if cuts == 0 {
						how = ""
					}
					if got = op.attempt(how, 2+r.Intn(len(oracle.events))); r.Intn(3) == 0 {
						op.checkRollback(start().keys)
					}
				}
				if oracle.retryKnowsMore(want) {
					continue
				}
				note := op.note + "\nuninterrupted: " + strings.Join(oracle.commands, ", ")
				require.Equal(t, oracle.keys, op.keys, note)
				require.Equal(t, oracle.effects(), op.effects(), note)
				require.Equal(t, leaves(want), leaves(got), note)
				if want.Err == nil { // otherwise a resumed run tries again
					require.Equal(t, oracle.ran(!op.inexact), op.ran(!op.inexact), note)
					require.Equal(t, findings(want), findings(got), note)
				}
			}
		})
	}
	for _, what := range []string{"ok", "reverted", "partial", "--done", "--again", "left", "undone"} {
		require.Greater(t, seen[what], 2, "the seeds reach everything: %v", seen)
	}
}

// leaves returns the outcome of a run as its exit code tells it.
func leaves(rep *engine.Report) engine.Outcome {
	if rep.Outcome == engine.OutcomeReverted {
		return engine.OutcomeUnchanged
	}
	return rep.Outcome
}

func findings(rep *engine.Report) map[string]bool {
	all := map[string]bool{}
	for name, h := range rep.Hosts {
		for _, f := range h.Findings {
			all[name+f.What] = true
		}
	}
	return all
}

// operation is a run with its resumes, in a world that keeps nothing else between them.
type operation struct {
	t      *testing.T
	plan   *engine.Plan
	broken map[string]int // commands that always fail
	seen   map[string]int
	note   string

	keys     map[string]string
	events   []engine.Event
	commands []string // those that have succeeded and changed something
	inexact  bool     // harmless commands may have been repeated
}

func (op *operation) past() engine.Past {
	return (&world{events: op.events}).past(op.t, &engine.Past{})
}

// retryKnowsMore reports whether a host has failed in a batch that had skipped a step with once, which
// a later batch then ran. A resumed run tries that host again, and it rightly sees the result.
func (op *operation) retryKnowsMore(rep *engine.Report) bool {
	once, skipped, missed := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, play := range op.plan.Plays {
		for _, step := range play.Steps {
			once[step.ID] = step.Once
		}
	}
	return slices.ContainsFunc(op.events, func(e engine.Event) bool {
		if e.Kind == engine.StepSkipped && once[e.Step] && rep.Hosts[e.Host].Err != nil {
			skipped[e.Step] = true
		} else if e.Kind == engine.HostFinished && e.Error != "" {
			maps.Copy(missed, skipped)
		}
		return missed[e.Step] && e.Kind != engine.StepStarted && e.Kind != engine.StepSkipped
	})
}

// attempt runs what is left, and interrupts that at an event. It returns nil if it has.
func (op *operation) attempt(how string, at int) *engine.Report {
	past := op.past()
	if cut, ok := errors.AsType[*engine.UndecidedError](op.plan.Remaining(past).Undecided("")); ok {
		for _, step := range cut.Steps { // the user looks at the host
			if op.hasEffect(step) {
				past.Settled = append(past.Settled, step)
				op.seen["--done"]++
			} else {
				past.Again = append(past.Again, step)
				op.seen["--again"]++
			}
		}
	}
	op.note += fmt.Sprintf("\nresume --done %v --again %v:", past.Settled, past.Again)
	return op.run(op.plan.Remaining(past), how, at)
}

func (op *operation) run(plan *engine.Plan, how string, at int) *engine.Report {
	w := newWorld()
	w.keys, w.fail = maps.Clone(op.keys), op.broken
	ctx, cancel := context.WithCancel(op.t.Context())
	defer cancel()
	r, stop, dead, harmless := w.runner(), make(chan struct{}), false, false
	r.Forks, r.Stop = 1, stop
	w.emit = func(e engine.Event) error {
		if dead {
			return nil
		}
		if e.Kind == engine.CommandRun && e.Error == "" && !strings.HasPrefix(e.Argv, "get ") {
			op.commands, op.keys = append(op.commands, e.Argv), w.keysNow()
			op.note += " " + e.Argv + ","
		}
		if at--; at == 0 && how != "" {
			op.note += fmt.Sprintf(" [%s %s %s/%s]", how, e.Kind, e.Host, e.Step)
			if dead = strings.HasPrefix(how, "kill"); how == "stop" {
				close(stop)
			} else {
				cancel()
			}
			op.inexact = op.inexact || harmless || !dead
		}
		harmless = strings.HasPrefix(e.Step, "h") && (e.Kind == engine.StepIntent || e.Kind == engine.CommandRun)
		if !dead || how == "kill" {
			op.events = append(op.events, e)
		}
		return nil
	}
	rep := r.Run(ctx, plan, engine.Origin{})
	if op.note += " " + string(rep.Outcome); dead || how != "" && at <= 0 && rep.Outcome != engine.OutcomeOK {
		return nil
	}
	return rep
}

func (w *world) keysNow() map[string]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.keys)
}

// effects returns the commands that matter and were not undone.
func (op *operation) effects() map[string]bool {
	all := map[string]bool{}
	for _, c := range op.commands {
		if words := strings.Fields(c); words[0] == "say" && words[1][0] != 'h' {
			all[words[1]] = true
		} else if words[0] == "unsay" {
			delete(all, words[1])
		}
	}
	return all
}

// hasEffect reports whether HOST/STEP is among them.
func (op *operation) hasEffect(step string) bool {
	host, id, _ := strings.Cut(step, "/")
	return op.effects()[strings.NewReplacer(" (", "", ")", "").Replace(id)+host]
}

// ran returns the commands of each host with their arguments, in order.
func (op *operation) ran(harmless bool) map[string][]string {
	all := map[string][]string{}
	for _, c := range op.commands {
		if words := strings.Fields(c); (words[0] == "say" || words[0] == "set") && (harmless || words[1][0] != 'h') {
			host := words[1][len(words[1])-2:]
			all[host] = append(all[host], c)
		}
	}
	return all
}

// checkRollback rolls back a copy of the operation, twice.
func (op operation) checkRollback(before map[string]string) {
	past, own := op.past(), compileLawful(op.t, "plays: [{name: rollback, hosts: all, serial: 1, steps: [{id: undo, action: look}]}]\n")
	op.events, op.commands, op.note = nil, slices.Clone(op.commands), op.note+"\nrollback:"
	rollback := func() *engine.Report {
		return op.run(own.Undoing(engine.Undo{Past: past, Plan: op.plan, Files: "undo", Covers: func(engine.Applied) bool { return false }}), "", 0)
	}
	rep := rollback()
	require.Equal(op.t, before, op.keys, op.note)
	for key := range op.effects() {
		require.Equal(op.t, "c", key[:1], "%s has an undo\n%s", key, op.note)
		require.Equal(op.t, engine.OutcomePartial, rep.Outcome, op.note)
		require.ErrorContains(op.t, rep.Err, key[len(key)-2:]+"/"+strings.TrimRight(key[:len(key)-2], "xy"), op.note)
		op.seen["left"]++
	}
	if !slices.ContainsFunc(past.Applied(), func(a engine.Applied) bool { return a.Step[0] == 'c' }) {
		require.NoError(op.t, rep.Err, op.note)
		op.seen["undone"]++
	}
	for _, e := range op.events {
		past.AddRollback(e)
	}
	op.commands = nil
	rollback()
	require.Empty(op.t, op.commands, "nothing is undone twice\n%s", op.note)
}

// lawfulPlays returns random plays, and commands that fail. The first letter of a step says what it
// is: l looks at a file, f writes one, c is a command, u has an undo, h is harmless. The key
// of a step is its id, its item and its host.
func lawfulPlays(r *rand.Rand) (string, map[string]int) {
	pick := func(of ...string) string { return of[r.Intn(len(of))] }
	text, broken, n := "plays:\n", map[string]int{}, 0
	conditions, values := []string{"host.name != 'm1'"}, []string{"run.id"}
	when := func() string {
		return pick("", `, when: "`+pick(conditions...)+`"`, `, when: "`+conditions[len(conditions)-1]+`"`)
	}
	fatal := r.Intn(8)
	for p := range 1 + r.Intn(3) {
		text += fmt.Sprintf("- name: p%d\n  hosts: %s\n  serial: %s\n  on_failure: %s\n  steps:\n", p, pick("all", "all", "m2", "[m1, m2]"), pick("1", "1", "2", "all"), pick("rollback", "rollback", "isolate", "stop", "continue"))
		if r.Intn(5) == 0 {
			text += fmt.Sprintf("  - {id: later%d, action: later, when: %q, once: %t}\n", p, pick(conditions...), r.Intn(3) == 0)
		}
		finally := ""
		if r.Intn(2) == 0 {
			key := fmt.Sprintf("'h%d${host.name}'", 100+p)
			text += fmt.Sprintf("  - {id: hopen%d, action: shell, with: {argv: [set, %s, open], harmless: true}%s}\n", p, key, when())
			finally = fmt.Sprintf("  finally: [{id: hclose%d, action: shell, with: {argv: [undo, %s], harmless: true}%s}]\n", p, key, pick("", fmt.Sprintf(", when: steps.hopen%d.changed || steps.hopen%[1]d.failed", p)))
		}
		for range 2 + r.Intn(4) {
			n++
			id, more, item := pick("l", "l", "f", "f", "f", "c", "u", "u", "h")+fmt.Sprint(n), when(), ""
			if id[0] != 'l' && r.Intn(5) == 0 {
				more, item = more+", each: [x, y]", "${item}"
			} else if r.Intn(7) == 0 && n != fatal {
				more += ", once: true"
			}
			key := "'" + id + item + "${host.name}'"
			action := fmt.Sprintf("shell%s, with: {argv: [say, %s, \"${%s}\"]", pick("", "", ", on: controller", ", on: m3"), key, pick(values...))
			conditions = append(conditions, "steps."+id+pick(".changed", ".changed", ".skipped", ".failed", ".status == 'ok'"))
			switch id[0] {
			case 'l': // a later step may change it
				action = fmt.Sprintf("look, with: {key: 'f%d${host.name}'", n+1+r.Intn(2))
				values = append(values, "steps."+id+".have ?? 'none'")
				conditions = append(conditions, "(steps."+id+".have ?? 'none') "+pick("==", "==", "!=")+" ''")
			case 'f':
				action = "file, with: {key: " + key
			case 'u':
				action += ", undo: [unsay, " + key + "]"
			case 'h':
				action += ", harmless: true"
			}
			if warns := r.Intn(8) == 0; warns || n == fatal {
				if warns {
					more += ", on_error: warn"
				}
				host := pick("m1", "m2")
				for _, command := range []string{host + " set", host + " say", "controller say", "m3 say"} {
					broken[command+" "+id+strings.Replace(item, "${item}", "y", 1)+host] = -1
				}
			}
			text += fmt.Sprintf("  - {id: %s, action: %s}%s}\n", id, action, more)
		}
		text += finally
	}
	return text, broken
}

func compileLawful(t *testing.T, plays string) *engine.Plan {
	t.Helper()
	c := compiler(t, plays)
	c.Registry["file"] = engine.Spec{New: func(engine.Workspace) engine.Action { return &fileAction{} }}
	c.Registry["shell"] = engine.Spec{New: func(engine.Workspace) engine.Action { return &shellAction{} }, Anywhere: true}
	c.IsRepair = true // The laws also hold for a playbook that only such a run may have, as with a gate before a cleanup.
	plan, err := c.Compile()
	require.NoError(t, err, plays)
	return plan
}

// fileAction can also revert what another run has done.
type fileAction struct{ putAction }

func (a *fileAction) Restore(ctx context.Context, h engine.Host, _ engine.Attempt) error {
	return a.Revert(ctx, h)
}

// shellAction runs any command of the world, and cannot tell whether it has before.
type shellAction struct {
	Argv     []string `yaml:"argv"`
	Undo     []string `yaml:"undo"`
	Harmless bool     `yaml:"harmless"`

	ran bool
}

func (a *shellAction) Repeat() engine.Repeat { return engine.RepeatActs }

func (a *shellAction) Check(context.Context, engine.Probe) (engine.Result, error) {
	if a.ran {
		return engine.Result{}, nil
	}
	return engine.Result{Changes: []engine.Change{{Subject: strings.Join(a.Argv, " ")}}}, nil
}

func (a *shellAction) Apply(ctx context.Context, h engine.Host) error {
	_, err := h.Exec(ctx, engine.Command{Argv: a.Argv})
	a.ran = err == nil
	return err
}

func (a *shellAction) Rollback() engine.Rollback {
	return (&commandAction{Harmless: a.Harmless, Undo: a.Undo != nil}).Rollback()
}

func (a *shellAction) Revert(ctx context.Context, h engine.Host) error {
	_, err := h.Exec(ctx, engine.Command{Argv: a.Undo})
	return err
}
