//go:build full

package gates_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// kinds has a step for each kind of gate. OPEN stands for the condition under which it is open. A question has none:
// it is closed until a person says yes.
var kinds = map[string]string{
	"window": fmt.Sprintf(`{id: hold, action: maintenance-window, with: {zone: UTC, open: [{days: ['${OPEN ? "mon-sun" : "%s"}']}]}}`,
		time.Now().AddDate(0, 0, 3).Format("Mon")),
	"postpone": `{id: hold, action: postpone, when: 'not (OPEN)', with: {reason: not today}}`,
	"approval": `{id: hold, action: assert, with: {that: '${OPEN}', attention: true, message: it is not approved}}`,
	"question": `{id: hold, action: confirm, with: {message: 'Go on?', unattended: postpone}}`,
}

// positions has the insertion that puts STEPS in each position.
var positions = map[string]string{
	"before_run":    `{at: before_run, steps: [STEPS]}`,
	"before_host":   `{at: before_host, steps: [STEPS]}`,
	"start_of_play": `{before: first, steps: [STEPS]}`,
	"own_play":      `{before: change, plays: [{name: gates, hosts: all, steps: [STEPS]}]}`,
}

// playbook writes the file note on one host after the other. It fails on a host HOST while the file broken-HOST exists.
const playbook = `version: 1
name: note
plays:
- {name: begin, hosts: all, steps: [{place: before_run}]}
- name: change
  hosts: all
  serial: 1
  steps:
  - {id: first, action: assert, with: {that: true}}
  - place: before_host
  - {id: note, action: write-file, with: {dest: /note, text: new}}
  - id: test
    action: run-command
    on: controller
    when: steps.note.changed
    with: {argv: [test, '!', -e, 'broken-${host.name}'], harmless: true}
  - place: after_host
`

const fleet = `version: 1
clusters:
- {name: canary, inventory: canary.yaml, labels: {env: test}, overlays: [gate.yaml]}
- {name: production, inventory: production.yaml}
waves: [{name: first, selector: {env: test}}, {name: rest}]
retries: 0
`

const documents = " ./note.yaml -i canary.yaml -f gate.yaml"

// row is one kind of gate in one position.
type row struct {
	site
	kind, position string
}

// edit opens or closes the gate by writing its overlay, so that a plan can tell its state.
func (r row) edit(isOpen bool) {
	r.insert(strings.ReplaceAll(kinds[r.kind], "OPEN", fmt.Sprint(isOpen)))
}

// followFile makes the gate open while the file open exists. That is for the modes in which no document may change.
func (r row) followFile() {
	const lookup = `{id: look, action: run-command, on: controller, with: {argv: [test, -e, open], read_only: true, failed_when: 'false'}}`
	r.insert(lookup + ", " + strings.ReplaceAll(kinds[r.kind], "OPEN", "steps.look.rc == 0"))
}

func (r row) insert(steps string) {
	r.write("gate.yaml", "version: 1\ninsert: ["+strings.ReplaceAll(positions[r.position], "STEPS", steps)+"]\n")
}

// useSandbox replaces the hosts of the canary by the masters of a sandbox.
func (s site) useSandbox() {
	s.Helper()
	box := clitest.NewSandbox(s.T, 200*24*time.Hour, func(string) {})
	for name, target := range map[string]string{"m1": box.Dir + "/m1", "m2": box.Dir + "/m2", "canary.yaml": box.Inventory} {
		require.NoError(s, os.Remove(s.path(name)))
		require.NoError(s, os.Symlink(target, s.path(name)))
	}
}

// requireHeld requires that a command has not called the closed gate a failure, and that only these hosts are changed.
func (r row) requireHeld(code int, said string, changed ...string) {
	r.Helper()
	require.Equal(r, changed, r.changed("note"), "the gate is closed")
	require.NotRegexp(r, `: failed|fix the problem|is complete|nothing to change on`, said)
	require.Contains(r, []int{0, 1, 3}, code)
}

// requireFinished runs a command as a person who says yes, and requires that it changes both hosts.
func (r row) requireFinished(line string) {
	r.Helper()
	code, _ := r.answer(line, "yes")
	require.Zero(r, code)
	require.Equal(r, both, r.changed("note"), "the gate is open")
}

var modes = map[string]func(row){
	"terminal": func(r row) {
		r.edit(false)
		code, said := r.answer("run"+documents, "no")
		r.requireHeld(code, said)
		r.edit(true)
		r.requireFinished(advised(said, "run"+documents))
	},

	"unattended": func(r row) {
		const timer = "run --unattended" + documents
		r.edit(false)
		code, said := r.run(timer)
		r.requireHeld(code, said)
		require.NotEmpty(r, said)

		r.edit(true)
		if r.kind == "question" {
			r.requireFinished("run" + documents)
		} else {
			r.requireFinished(advised(said, timer))
		}

		r.edit(false)
		code, said = r.run(timer)
		require.Empty(r, said, "nothing is to change")
		require.Zero(r, code)
	},

	"saved_plan": func(r row) {
		r.followFile()
		queries, yes := " --run-queries", " --yes" // Only --yes runs the queries of a saved plan.
		if r.kind == "question" {
			queries, yes = "", ""
		}
		_, said := r.run("plan --out plan.json" + documents + queries)
		require.Regexp(r, `write +/note`, said)
		apply := advised(said, "") + yes
		r.requireHeld(r.answer(apply, "no"))
		r.write("open", "")
		r.requireFinished(apply)
	},

	"resume": func(r row) {
		r.followFile()
		r.write("open", "")
		r.write("broken-m2", "")
		_, said := r.run("run --yes" + documents)
		require.Equal(r, []string{"m1"}, r.changed("note"))
		require.NoError(r, os.Remove(r.path("broken-m2")))

		require.NoError(r, os.Remove(r.path("open")))
		code, said := r.answer(advised(said, ""), "no")
		r.requireHeld(code, said, "m1")
		r.write("open", "")
		r.requireFinished(advised(said, "run"+documents))
	},

	"rollout": func(r row) {
		const rollout = "fleet run fleet.yaml ./note.yaml --yes"
		r.write("fleet.yaml", fleet)
		r.useSandbox() // A canary has to pass a health check.
		r.edit(false)
		code, said := r.run(rollout)
		r.requireHeld(code, said)
		require.Equal(r, 3, code)

		r.edit(true)
		if r.kind == "question" { // A rollout has nobody to ask.
			r.insert(strings.Replace(kinds[r.kind], "postpone", "pass", 1))
		}
		code, _ = r.run(advised(said, rollout))
		require.Zero(r, code)
		require.Equal(r, []string{"m1", "m2", "p1"}, r.changed("note"))
	},
}

// TestEveryGate tries each kind of gate in each position and mode. The files of the hosts are the judge: nothing
// changes while the gate is closed, and the advised command does the work once it is open.
func TestEveryGate(t *testing.T) {
	for kind := range kinds {
		for position := range positions {
			for mode, try := range modes {
				t.Run(mode+"/"+kind+"/"+position, func(t *testing.T) {
					t.Parallel()
					r := row{newSite(t), kind, position}
					r.write("note.yaml", playbook)
					try(r)
				})
			}
		}
	}
}
