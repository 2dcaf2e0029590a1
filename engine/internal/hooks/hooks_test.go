package hooks

import (
	"strings"
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const playbook = `
version: 1
name: book
plays:
  - name: first
    hosts: all
    steps:
      - place: before_run
  - name: main
    hosts: all
    steps:
      - place: before_host
      - {id: work, action: run-command}
      - place: after_host
`

// expandWith returns the conditions of the playbook's steps, by id, after an overlay has inserted one at a hook point.
func expandWith(t *testing.T, hookPoint, step string) (map[string]string, error) {
	book, err := schema.ParsePlaybook(&schema.Source{Name: "book.yaml", Data: []byte(playbook)})
	require.NoError(t, err)
	text := "version: 1\nname: site\ninsert:\n  - at: " + hookPoint + "\n    steps:\n      - " + step + "\n"
	overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: []byte(text)})
	require.NoError(t, err)
	book, err = book.With(overlay)
	require.NoError(t, err)

	expanded, _, err := Expand(book, func(name string) Action {
		return Action{Postpones: name == "postpone", Acts: name == "run-command"}
	}, nil)
	conditions := map[string]string{}
	for _, step := range expanded.Steps() {
		if step.When != nil {
			conditions[step.ID.Value] = step.When.Value
		}
	}
	return conditions, err
}

func TestGateAlsoRunsBeforeTheRunUnlessItReadsItsPlace(t *testing.T) {
	for keys, runsEarly := range map[string]bool{
		`when: vars.freeze`: true,
		`with: {reason: "Nobody has approved this change. See hosts.txt."}`: true,
		`when: host.name == "m1"`:            false,
		`when: hosts.m1.name == "m1"`:        false,
		`when: steps.ticket.rc != 0`:         false,
		`when: len(gather("ticket.rc")) > 0`: false,
		`with: {reason: "${change.node}"}`:   false,
		`each: "${host.groups}"`:             false,
	} {
		conditions, err := expandWith(t, "before_host", "{id: hold, action: postpone, "+keys+"}")
		require.NoError(t, err)
		_, hasEarlyCopy := conditions["first.hold"]
		assert.Equal(t, runsEarly, hasEarlyCopy, keys)
	}
}

func TestStepThatWorksOnTheBackupIsSkippedWithoutOne(t *testing.T) {
	for keys, isSkipped := range map[string]bool{
		`action: run-command, with: {argv: [ls, "${change.backup}"]}`:                            true,
		`action: run-command, each: ["${change.backup}"]`:                                        true,
		`action: run-command, with: {argv: [echo, change.backup]}`:                               false,
		`action: run-command, with: {argv: [ls, "${change.backup}"]}, when: change.backup == ""`: false,
		`action: print, with: {message: "${change.backup}"}`:                                     false,
	} {
		conditions, err := expandWith(t, "after_host", "{id: hook, "+keys+"}")
		require.NoError(t, err)
		if isSkipped {
			assert.Contains(t, conditions["hook"], `change.backup != ""`, keys)
		} else {
			assert.NotContains(t, conditions["hook"], `change.backup != ""`, keys)
		}
	}
}

func TestBackupCannotBeReadBeforeItIsMade(t *testing.T) {
	_, err := expandWith(t, "before_host", `{id: hook, action: print, when: change.backup != ""}`)
	require.ErrorContains(t, err, "change.backup is not known at before_host")

	_, err = expandWith(t, "before_host", `{id: hook, action: print, with: {message: "change.backup comes later"}}`)
	require.NoError(t, err)
}

func TestOnlyGatesAndTheirQueriesRunAheadOfTheHooks(t *testing.T) {
	const (
		ahead = `{version: 1, name: extend-ca, plays: [{name: first, hosts: all, steps: [{place: before_run}]},
			{name: extend, hosts: all, steps: [{id: cas, action: install-cas}]},
			{name: renew, hosts: all, steps: [{id: later, action: query}, {place: before_host}, {id: work, action: run-command}]},
			{name: others, hosts: all, steps: [{place: before_host}, {id: more, action: run-command}]}]}`
		drain, ask = `{id: drain, action: run-command}`, `{id: ask, action: query}`
		nextItem   = `]}, {at: before_host, steps: [`
	)
	gate := func(when string) string { return `{id: gate, action: postpone, when: '` + when + `'}` }
	for steps, want := range map[string]string{
		drain + "," + ask:                                    "cas",
		drain + "," + gate("host.vars.frozen"):               "extend.before_host extend.gate cas",
		ask + "," + gate("steps.ask.rc > 0") + "," + drain:   "extend.before_host extend.ask extend.gate cas",
		drain + nextItem + ask + "," + gate("steps.ask.rc"):  "cas",
		drain + "," + ask + "," + gate("steps.ask.rc > 0"):   "cas",
		drain + "," + gate("steps.drain.failed"):             "cas",
		drain + "," + gate("hosts.m1.steps.drain.failed"):    "cas",
		drain + "," + gate(`any(gather("drain.failed"), #)`): "cas",
		gate("steps.later.rc > 0"):                           "cas",
	} {
		book, err := schema.ParsePlaybook(&schema.Source{Name: "book.yaml", Data: []byte(ahead)})
		require.NoError(t, err)
		overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: []byte("{version: 1, insert: [{at: before_host, steps: [" + steps + "]}]}")})
		require.NoError(t, err)
		book, err = book.With(overlay)
		require.NoError(t, err)
		actionOf := func(name string) Action {
			return Action{IsSilentGate: func(schema.Arguments) bool { return name == "postpone" }}
		}
		expanded, _, err := Expand(book, actionOf, func(hook schema.Step) bool { return hook.Action.Value != "run-command" })
		require.NoError(t, err)
		var ids []string
		for _, step := range expanded.Plays[1].Steps {
			ids = append(ids, step.ID.Value)
		}
		assert.Equal(t, want, strings.Join(ids, " "), steps)
	}
}
