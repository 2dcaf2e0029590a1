package schema_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/schema"
)

func parseOverlay(t *testing.T, text string) *schema.Overlay {
	t.Helper()
	o, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: []byte("version: 1\nname: site\n" + text)})
	require.NoError(t, err)
	return o
}

// with applies overlays one after the other.
func with(t *testing.T, p *schema.Playbook, texts ...string) *schema.Playbook {
	t.Helper()
	for _, text := range texts {
		var err error
		p, err = p.With(parseOverlay(t, text))
		require.NoError(t, err)
	}
	return p
}

func step(t *testing.T, p *schema.Playbook, id string) schema.Step {
	t.Helper()
	for _, s := range p.Steps() {
		if s.ID.Value == id {
			return s
		}
	}
	require.Fail(t, "no step "+id)
	return schema.Step{}
}

func ids(steps []schema.Step) []string {
	var list []string
	for _, s := range steps {
		list = append(list, s.ID.Value)
	}
	return list
}

func TestOverlayChangesSteps(t *testing.T) {
	p := with(t, parseWhole(t), `
vars: {renew_before: 60d, extra: 1}
plays:
  - {name: renew, hosts: m1, serial: 2}
  - {name: survey, on_failure: continue}
steps:
  - {id: backup, with: {src: /etc/k3s, depth: null, keep: 3}, when: "true", retry: {attempts: 9}, timeout: 1m, on: lb, on_error: warn}
  - {id: again, off: handled by the site's own tool}
  - {id: expiry, with: {before: 1d}}
  - {id: bye, with: {that: "true"}}
`)
	require.Equal(t, "60d", p.Vars["renew_before"].Default.Node.Value)
	require.Equal(t, "site.yaml:4:22", p.Vars["renew_before"].Default.Pos().String())
	require.Equal(t, "text", p.Vars["renew_before"].Kind(), "as the playbook declares it")
	require.Contains(t, p.Vars, "extra")
	require.Contains(t, p.Vars, "list")
	require.Equal(t, "m1", p.Plays[1].Hosts.String())
	require.Equal(t, serial(schema.Amount{Count: 2}), p.Plays[1].Serial.Sizes)
	require.Equal(t, "stop", p.Plays[1].OnFailure)
	require.Equal(t, "continue", p.Plays[0].OnFailure)
	require.Equal(t, "masters", p.Plays[0].Hosts.String())

	backup := step(t, p, "backup")
	require.Equal(t, "/etc/k3s", backup.With["src"].Node.Value)
	require.Equal(t, "site.yaml:9:30", backup.With["src"].Pos().String())
	require.NotContains(t, backup.With, "depth", "null resets an argument to its default")
	require.Contains(t, backup.With, "keep")
	require.Equal(t, "true", backup.When.Value)
	require.Equal(t, 9, backup.Retry.Attempts)
	require.Equal(t, "5s", backup.Retry.Delay.String(), "a retry is replaced as a whole")
	require.Equal(t, "1m", backup.Timeout.String())
	require.Equal(t, "warn", backup.OnError)
	require.Equal(t, "lb", backup.On.Value)
	require.Equal(t, "fail", step(t, p, "again").OnError)
	require.Equal(t, "handled by the site's own tool", step(t, p, "again").Off)
	require.Equal(t, "1d", step(t, p, "expiry").With["before"].Node.Value)
	require.Contains(t, step(t, p, "bye").With, "that", "a step without arguments and in finally")
}

// TestOverlayRemovesSettings has the rest of a step stay as it is.
func TestOverlayRemovesSettings(t *testing.T) {
	p := with(t, parseWhole(t), "steps: [{id: backup, off: for now, on: lb}]\n", "steps: [{id: backup, off: null, on: null, when: null, retry: null}]\n")
	backup := step(t, p, "backup")
	require.Empty(t, backup.Off)
	require.Nil(t, backup.On)
	require.Nil(t, backup.When)
	require.Nil(t, backup.Retry)
	require.Equal(t, "1d12h", backup.Timeout.String())

	_, err := p.With(parseOverlay(t, "steps: [{id: backup, off: }]\n"))
	require.Equal(t, []mistake{{"3:27", `off: step "backup" is not disabled; to disable it, write the reason, in a few words`}}, listed(t, err))
}

func TestOverlayInserts(t *testing.T) {
	p := with(t, parseWhole(t), `
insert:
  - {before: backup, steps: [{id: a, action: x}, {id: b, action: x}]}
  - {after: again, steps: [{id: z, action: x}]}
  - {after: b, steps: [{id: c, action: x, with: {one: 1, two: 2}}]}
  - {before: bye, steps: [{id: last, action: x}]}
steps:
  - {id: c, with: {one: 11}, off: "nobody wants it"}
`, `
insert: [{before: a, steps: [{id: zero, action: x}]}]
steps: [{id: z, timeout: 1s}]
`)
	require.Equal(t, []string{"zero", "a", "b", "c", "backup", "again", "z"}, ids(p.Plays[1].Steps))
	require.Equal(t, []string{"last", "bye"}, ids(p.Plays[1].Finally))
	after := with(t, parseWhole(t), "insert: [{after: backup, steps: [{id: one, action: x}, {id: two, action: x}]}, {after: backup, steps: [{id: three, action: x}]}]\n")
	require.Equal(t, []string{"backup", "one", "two", "three", "again"}, ids(after.Plays[1].Steps), "in the order in which they are written")
	c := step(t, p, "c")
	require.Equal(t, "11", c.With["one"].Node.Value, "an inserted step can be patched")
	require.Equal(t, "2", c.With["two"].Node.Value)
	require.Equal(t, "nobody wants it", c.Off)
	require.Equal(t, "1s", step(t, p, "z").Timeout.String())
}

func names(plays []schema.Play) []string {
	var list []string
	for _, p := range plays {
		list = append(list, p.Name.Value)
	}
	return list
}

func TestOverlayInsertsPlays(t *testing.T) {
	p := with(t, parseWhole(t), `
insert:
  - after: renew
    plays:
      - {name: backup, hosts: web, steps: [{id: reload, action: x}]}   # there is a step with this name, too
      - {name: two, hosts: web, steps: []}
  - {after: renew, plays: [{name: three, hosts: web, steps: []}]}
  - {before: survey, plays: [{name: zero, hosts: web, steps: []}]}
  - {after: backup, plays: [{name: one, hosts: web, steps: []}]}
  - {after: reload, steps: [{id: check, action: x}]}
  - {finally: renew, steps: [{id: tell, action: x}]}
  - {finally: renew, steps: [{id: count, action: x}]}
  - {finally: backup, steps: [{id: bell, action: x}]}
plays: [{name: backup, serial: 1}]
steps: [{id: reload, timeout: 1s}]
`)
	require.Equal(t, []string{"zero", "survey", "renew", "backup", "one", "two", "three"}, names(p.Plays))
	require.Equal(t, []string{"reload", "check"}, ids(p.Plays[3].Steps))
	require.Equal(t, []string{"bell"}, ids(p.Plays[3].Finally))
	require.Equal(t, []string{"bye", "tell", "count"}, ids(p.Plays[2].Finally))
	require.Equal(t, serial(schema.Amount{Count: 1}), p.Plays[3].Serial.Sizes, "an inserted play can be patched")
	require.Equal(t, "rollback", p.Plays[3].OnFailure)
	require.Equal(t, "1s", step(t, p, "reload").Timeout.String())
}

// TestOptionalChanges has one overlay fit several playbooks.
func TestOptionalChanges(t *testing.T) {
	p := with(t, parseWhole(t), `
plays: [{name: surve, serial: 1, optional: true}]
steps: [{id: bakcup, off: x, optional: true}, {id: backup, timeout: 1s, optional: true}]
insert:
  - {after: nothing_like_it, steps: [{id: a, action: x}], optional: true}
  - {finally: backup, steps: [{id: b, action: x}], optional: true}
  - {before: backup, plays: [{name: c, hosts: d, steps: []}], optional: true}
`, "steps: [{id: again, timeout: 1s, optional: true}, {id: gone, timeout: 1s, optional: true}]\n")
	var list []string
	for _, change := range p.NotApplied {
		list = append(list, change.Line())
	}
	require.ElementsMatch(t, []string{
		`site.yaml:4:16: no play "surve" in playbook "renew", so this optional change was not applied; did you mean "survey"?`,
		`site.yaml:5:14: no step "bakcup" in playbook "renew", so this optional change was not applied; did you mean "backup"?`,
		`site.yaml:7:13: no step "nothing_like_it" in playbook "renew", so this optional change was not applied`,
		`site.yaml:8:15: no play "backup" in playbook "renew", so this optional change was not applied`,
		`site.yaml:9:14: no play "backup" in playbook "renew", so this optional change was not applied`,
		`site.yaml:3:56: no step "gone" in playbook "renew", so this optional change was not applied`,
	}, list)
	require.Equal(t, "1s", step(t, p, "backup").Timeout.String())
	require.Equal(t, ids(parseWhole(t).Steps()), ids(p.Steps()))
	require.Len(t, p.Plays, 2)
}

func TestOverlayLeavesItsPlaybookAndItselfAlone(t *testing.T) {
	p := parseWhole(t)
	before := fmt.Sprintf("%#v %v %v", p.Steps(), p.Plays, p.Vars)
	o := parseOverlay(t, `
vars: {renew_before: 60d, extra: 1}
plays: [{name: renew, hosts: m1, serial: 2, on_failure: rollback}]
steps:
  - {id: backup, with: {src: /etc/k3s, depth: null}, when: "true", retry: {attempts: 9}, timeout: 1m, off: x}
  - {id: mine, with: {a: 2}, off: "nobody wants it"}
  - {id: bye, off: x}
  - {id: ours, off: x}
  - {id: gone, off: x, optional: true}
insert:
  - {after: backup, steps: [{id: mine, action: x, with: {a: 1}}]}
  - {after: renew, plays: [{name: own, hosts: all, steps: [{id: ours, action: x}]}]}
  - {finally: own, steps: [{id: last, action: x}]}
`)
	inserted := fmt.Sprintf("%#v", o.Insert)
	one, err := p.With(o)
	require.NoError(t, err)
	two, err := p.With(o)
	require.NoError(t, err)
	require.Equal(t, one, two)
	require.Equal(t, before, fmt.Sprintf("%#v %v %v", p.Steps(), p.Plays, p.Vars))
	require.Equal(t, inserted, fmt.Sprintf("%#v", o.Insert))
	require.Len(t, p.Plays[1].Steps, 2)
}

func TestOverlayMistakes(t *testing.T) {
	p := parseWhole(t)
	o := parseOverlay(t, `vars: {x: 1}
plays: [{name: renwe}, {name: surve}]
steps:
  - {id: bakcup, off: x}
  - {id: "agian", off: x}
  - {id: nothing_like_it, off: x}
insert:
  - {before: expire, steps: [{id: n, action: x}]}
  - {after: backup, steps: [{id: again, action: x}]}
  - {after: renew, plays: [{name: survey, hosts: all, steps: [{id: bye, action: x}]}]}
  - {finally: backup, steps: []}
`)
	_, err := p.With(o)
	require.Equal(t, []mistake{
		{"4:16", `no play "renwe" in playbook "renew"; did you mean "renew"?`},
		{"4:31", `no play "surve" in playbook "renew"; did you mean "survey"?`},
		{"6:10", `no step "bakcup" in playbook "renew"; did you mean "backup"?`},
		{"7:11", `no step "agian" in playbook "renew"; did you mean "again"?`},
		{"8:10", `no step "nothing_like_it" in playbook "renew" (known: expiry, backup, again, again, bye, bye)`},
		{"10:14", `no step "expire" in playbook "renew"; did you mean "expiry"?`},
		{"11:34", `step id "again" is already used (at book.yaml:29:14)`},
		{"12:35", `play name "survey" is already used (at book.yaml:10:11)`},
		{"12:68", `step id "bye" is already used (at book.yaml:31:14)`},
		{"13:15", `no play "backup" in playbook "renew" (known: survey, renew, survey)`},
	}, listed(t, err))
}

func TestBrokenOverlays(t *testing.T) {
	const head = "version: 1\nname: o\n"
	for _, c := range []struct {
		name, text string
		want       []mistake
	}{
		{"changed twice", head + "steps:\n- {id: a, off: x}\n- {id: a, timeout: 5s}\n", []mistake{{"5:8", `step "a" is changed twice (first at doc.yaml:4:8)`}}},
		{"off without a reason", head + "steps:\n- {id: a, off: true}\n- {id: b, off: ' '}\n- {id: c, off: false}\n- {id: d, off: ''}\n- {id: e, off: []}\n- {id: f, off: no}\n- {id: g, off: 0}\n- {id: h, off: \"false\"}\n", []mistake{
			{"4:16", `off: write the reason for disabling step "a", in a few words; to run the step, remove off`}, {"5:17", `off: write the reason for disabling step "b", in a few words; to run the step, remove off`},
			{"6:16", `off: write the reason for disabling step "c", in a few words; to run the step, remove off`},
			{"7:17", `off: write the reason for disabling step "d", in a few words; to run the step, remove off`},
			{"8:16", `want text, not a list`}, {"8:16", `off: write the reason for disabling step "e", in a few words; to run the step, remove off`},
			{"9:16", `off: write the reason for disabling step "f", in a few words; to run the step, remove off`},
			{"10:16", `off: write the reason for disabling step "g", in a few words; to run the step, remove off`},
			{"11:17", `off: write the reason for disabling step "h", in a few words; to run the step, remove off`}}},
		{"insert nowhere or twice", head + "insert:\n- {steps: []}\n- {before: a, after: b, steps: []}\n- {before: a}\n", []mistake{
			{"4:3", `insert: give one of at, before, after and finally`}, {"5:3", `insert: give one of at, before, after and finally`}, {"6:3", `insert: give either steps or plays`}}},
		{"insert both", head + "insert:\n- {after: a, steps: [], plays: []}\n- {finally: a, plays: []}\n- {finally: a, after: b, steps: []}\n", []mistake{
			{"4:3", `insert: give either steps or plays`}, {"5:16", `insert: finally of a play takes steps; to add a play, use before or after`},
			{"6:3", `insert: give one of at, before, after and finally`}}},
		{"the same play twice", head + "insert:\n- {after: a, plays: [{name: p, hosts: h, steps: [{id: x, action: y}]}]}\n- {before: a, plays: [{name: p, hosts: h, steps: [], finally: [{id: x, action: y}]}]}\n", []mistake{
			{"5:30", `duplicate play name "p" (first at doc.yaml:4:29)`}, {"5:69", `duplicate step id "x" (first at doc.yaml:4:55)`}}},
		{"the same id twice", head + "insert:\n- {before: a, steps: [{id: x, action: y}, {id: x, action: y}]}\n- {before: b, steps: [{id: x, action: y}, {id: X, action: y}]}\n", []mistake{
			{"4:48", `duplicate step id "x" (first at doc.yaml:4:28)`}, {"5:28", `duplicate step id "x" (first at doc.yaml:4:28)`},
			{"5:48", `step id "X": want lower case letters, digits and _, beginning with a letter; write x`}}},
		{"values", head + "plays:\n- {name: a, serial: x, on_failure: nothing}\nsteps:\n- {id: a, retry: {attempts: 0}, timeout: x, with: [], actoin: y}\n", []mistake{
			{"4:21", `serial: want a number from 1, a percentage or all, not "x"`},
			{"4:36", `on_failure: want one of rollback, isolate, stop, continue, not "nothing"`},
			{"6:29", `attempts: want 1 to 1000, not 0`}, {"6:42", `not a duration: "x" (write 90s, 5m, 12h, 30d or 2w)`},
			{"6:51", `want a mapping, not a list`}, {"6:55", `unknown key "actoin"; did you mean "action"?`}}},
		{"no ids", head + "steps: [{off: x}, {off: z}]\n", []mistake{{"3:9", `missing key "id"`}, {"3:19", `missing key "id"`}}},
		{"version and variables", "version: 3\nname: o\nvars: {a-b: 1}\n", []mistake{
			{"1:10", `unknown version 3; this certbook supports version 1`},
			{"3:8", `variable name "a-b": want letters, digits and _, not beginning with a digit`}}},
	} {
		t.Run(c.name, func(t *testing.T) { require.Equal(t, c.want, mistakes(t, overlay, c.text)) })
	}
}

func TestAnotherActionDropsWhatBelongsToTheOldOne(t *testing.T) {
	replaced := step(t, with(t, parseWhole(t), "steps: [{id: backup, action: run-command, with: {argv: [sync]}}]\n"), "backup")
	require.Equal(t, "run-command", replaced.Action.Value)
	require.Equal(t, []string{"argv"}, slices.Collect(maps.Keys(replaced.With)))
	require.Empty(t, replaced.Name)
	require.Nil(t, replaced.Retry)
	require.NotNil(t, replaced.When)

	same := step(t, with(t, parseWhole(t), "steps: [{id: backup, action: backup-dir}]\n"), "backup")
	require.Contains(t, same.With, "src")
}

func TestArgumentWithNothingAfterItStays(t *testing.T) {
	backup := step(t, with(t, parseWhole(t), "steps: [{id: backup, with: {src: , depth: ~}}]\n"), "backup")
	require.True(t, backup.With["src"].IsNull())
	require.Equal(t, []string{"src"}, slices.Collect(maps.Keys(backup.With)))
}

func TestOverlayChangesItemsAndVariablesOfPlays(t *testing.T) {
	p := with(t, parseWhole(t), "plays: [{name: renew, vars: {zone: a}, max_failures: 2}]\nsteps: [{id: again, each: null}]\n")
	require.Nil(t, step(t, p, "again").Each)
	require.Equal(t, 2, p.Plays[1].MaxFailures.Count)
	require.ElementsMatch(t, []string{"region", "zone"}, slices.Collect(maps.Keys(p.Plays[1].Vars)))

	p = with(t, p, "vars: {region: asia}\n")
	require.NotContains(t, p.Plays[1].Vars, "region", "a variable of the overlay wins over that of a play")
}

func TestHintsForStepsThatDoNotExist(t *testing.T) {
	for text, want := range map[string]string{
		"steps: [{id: mine, action: x}]":           "to add a step, write insert: [{before: STEP, steps: [...]}]",
		"insert: [{after: after_host, steps: []}]": `that is a hook point, so insert steps there with "at: after_host"`,
	} {
		_, err := parseWhole(t).With(parseOverlay(t, text))
		require.ErrorContains(t, err, want)
	}
	p := with(t, parseWhole(t), "steps: [{id: mine, action: x, optional: true}]")
	require.Len(t, p.NotApplied, 1)
}

func TestInsertionWithoutStepsChangesNothing(t *testing.T) {
	p := with(t, parseWhole(t), "insert: [{after: backup, steps: []}]")
	require.Equal(t, ids(parseWhole(t).Steps()), ids(p.Steps()))
}
