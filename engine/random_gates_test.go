package engine_test

import (
	"fmt"
	"maps"
	"math/rand"
	"slices"
	"strings"
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestRandomRunsKeepToGates runs random plays with gates, steps with once and failing hosts. Nothing that a closed
// gate guards, by docs/reference/overlays.md, may be changed.
func TestRandomRunsKeepToGates(t *testing.T) {
	t.Parallel()
	fellToAnotherHost, heldBack := 0, 0
	for seed := range int64(2 * seeds()) {
		r := rand.New(rand.NewSource(seed))
		book := randomGatedBook(r)
		start := randomWorld(r)
		run := func(hooks string) (*world, string) {
			w := newWorld()
			w.keys, w.fail = maps.Clone(start.keys), maps.Clone(start.fail)
			w.runWithHooks(t, book.text, hooks)
			return w, fmt.Sprintf("seed %d\n%s\n%s\n%v %v\n%s", seed, book.text, hooks, start.keys, start.fail, w.did())
		}

		for _, place := range []string{"before_run", "before_host"} {
			w, note := run("version: 1\ninsert: [{at: " + place + ", steps: [{id: freeze, action: later}]}]")
			require.NotContains(t, w.did(), " set ", note)
		}

		w, note := run(hooksThatSpeak)
		for i, command := range w.log {
			host, key, isChange := strings.Cut(command, " set ")
			if !isChange {
				continue
			}
			require.Contains(t, strings.Join(w.log[:i], ", "), "say notice", note)
			require.Contains(t, w.log[:i], host+" say drain", note)
			require.NotContains(t, book.guarded, host+"/"+key, note)
			if host != "m1" && slices.Contains(book.guarded, "m1/"+key) && slices.Contains(book.once, key) {
				fellToAnotherHost++
			}
		}
		if len(book.guarded) > 0 {
			heldBack++
		}
	}
	require.Greater(t, min(fellToAnotherHost, heldBack), 10, "the seeds reach the cases: %d %d", fellToAnotherHost, heldBack)
}

// gatedBook is a playbook, with what follows from docs/reference/overlays.md for it.
type gatedBook struct {
	text    string
	guarded []string // "m1/k2": a closed gate in a play guards the step with that key on that host.
	once    []string // The steps with these keys have once.
}

// gatedSteps is more than the number of changing steps in a gatedBook.
const gatedSteps = 6

// randomGatedBook returns plays with changes, which may begin with a gate, and plays with nothing but a gate.
func randomGatedBook(r *rand.Rand) (book gatedBook) {
	all := []string{"m1", "m2", "m3"}
	var text strings.Builder
	var heldForRun []string
	plays, steps := 0, 0
	beginPlay := func() []string {
		hosts := [][]string{all, all, all, {"m1", "m2"}, {"m1", "m3"}, {"m2", "m3"}}[r.Intn(6)]
		plays++
		fmt.Fprintf(&text, "- name: p%d\n  hosts: [%s]\n  serial: %s\n  on_failure: %s\n  steps:\n", plays, strings.Join(hosts, ", "),
			[]string{"1", "2", "all"}[r.Intn(3)], []string{"rollback", "rollback", "stop", "stop", "isolate\n  max_failures: 1", "continue"}[r.Intn(6)])
		return hosts
	}
	addGate := func(hosts []string) (closedOn []string) {
		host := all[r.Intn(3)]
		conditions := []struct {
			when     string
			closedOn []string
		}{
			{"host.name == '" + host + "'", []string{host}},
			{"host.name == 'm1'", []string{"m1"}},
			{"string(vars.own) == 'g'", []string{"m1", "m3"}},
			{fmt.Sprintf("steps.look%d.status == 'ok' && host.name == '%s'", plays, host), []string{host}},
			{"host.name == 'm1' && false", nil},
		}
		gate, isOnce := conditions[r.Intn(len(conditions))], r.Intn(6) == 0
		fmt.Fprintf(&text, "  - {id: look%d, action: look}\n", plays)
		fmt.Fprintf(&text, "  - {id: gate%d, action: later, once: %t, when: %q}\n", plays, isOnce, gate.when)
		for _, host := range gate.closedOn {
			if slices.Contains(hosts, host) {
				closedOn = append(closedOn, host)
			}
		}
		if isOnce && len(closedOn) > 0 { // The first of these hosts may be held back or have failed, and never reach it.
			return closedOn[:1]
		}
		return closedOn
	}
	maybeAddPlayOfGate := func() {
		if r.Intn(4) == 0 {
			heldForRun = append(heldForRun, addGate(beginPlay())...)
		}
	}

	text.WriteString("plays:\n")
	maybeAddPlayOfGate()
	text.WriteString("- {name: begin, hosts: all, steps: [{place: before_run}]}\n")
	for range 1 + r.Intn(2) {
		maybeAddPlayOfGate()
		hosts, held := beginPlay(), heldForRun
		text.WriteString("  - {place: before_host}\n")
		if r.Intn(2) == 0 {
			held = slices.Concat(held, addGate(hosts))
		}
		for range 1 + r.Intn(2) {
			key, isOnce := fmt.Sprint("k", steps), r.Intn(3) > 0
			when := []string{"true", "true", "true", "host.name != 'm1'", "host.name != 'm2'"}[r.Intn(5)]
			fmt.Fprintf(&text, "  - {id: s%d, action: put, once: %t, when: %q, with: {key: %s}}\n", steps, isOnce, when, key)
			for _, host := range held {
				book.guarded = append(book.guarded, host+"/"+key)
			}
			if isOnce {
				book.once = append(book.once, key)
			}
			steps++
		}
	}
	book.text = text.String()
	return book
}

// randomWorld returns hosts on which some steps of a gatedBook are done, and some fail.
func randomWorld(r *rand.Rand) *world {
	w := newWorld()
	for _, host := range []string{"m1", "m2", "m3"} {
		for step := range gatedSteps {
			if r.Intn(2) == 0 {
				w.keys[fmt.Sprintf("%s/k%d", host, step)] = "done"
			}
			for _, verb := range []string{"get", "set"} {
				if r.Intn(15) == 0 {
					w.fail[fmt.Sprintf("%s %s k%d", host, verb, step)] = -1
				}
			}
		}
		if r.Intn(30) == 0 {
			w.fail[host+" dial"] = -1
		}
	}
	return w
}

// runWithHooks runs plays with an overlay.
func (w *world) runWithHooks(t *testing.T, plays, hooks string) {
	t.Helper()
	overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: []byte(hooks)})
	require.NoError(t, err)
	documents := compiler(t, plays)
	documents.Overlays = []*schema.Overlay{overlay}
	plan, err := documents.Compile()
	require.NoError(t, err, plays)
	w.runner().Run(t.Context(), plan, engine.Origin{})
}
