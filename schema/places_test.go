package schema_test

import (
	"os"
	"path/filepath"
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func TestMisplacedPlaces(t *testing.T) {
	const step = "{id: a, action: b}"
	for play, want := range map[string]string{
		"steps: [{place: always_after_host}]":                     "belongs into finally",
		"steps: [" + step + "], finally: [{place: after_host}]":   "not into finally",
		"steps: [{place: before_run}, " + step + "]":              "needs a play of its own",
		"steps: [{place: after_host}, {place: before_host}]":      "cannot come after after_host",
		"steps: [{place: after_host, with: {stage: one}}]":        "only the hook points before_run and before_host",
		"steps: [" + step + ", {place: after_host, ignore: [a]}]": "only the hook point before_host",
	} {
		text := "version: 1\nname: a\nplays: [{name: p, hosts: all, " + play + "}]\n"
		_, err := schema.ParsePlaybook(&schema.Source{Name: "a.yaml", Data: []byte(text)})
		require.ErrorContains(t, err, want, play)
	}
	_, err := schema.ParseOverlay(&schema.Source{Name: "a.yaml", Data: []byte("version: 1\ninsert: [{at: before_hots, steps: [" + step + "]}]\n")})
	require.ErrorContains(t, err, `did you mean "before_host"?`)
}

func TestIncludedVariablesAndConditions(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"book.yaml":  "version: 1\nname: a\ninclude_vars: [vars.yaml]\nvars: {x: 1}\nplays: [{name: p, hosts: all, steps: [{include: steps.yaml, when: a || b}]}]\n",
		"vars.yaml":  "version: 1\nvars: {x: 2, y: 3}\n",
		"steps.yaml": "version: 1\nsteps: [{id: one, action: b}, {id: two, action: b, when: c}]\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	src, err := schema.ReadSource(filepath.Join(dir, "book.yaml"))
	require.NoError(t, err)
	book, err := schema.ParsePlaybook(src)
	require.NoError(t, err)
	require.Equal(t, "1 3", book.Vars["x"].Default.String()+" "+book.Vars["y"].Default.String())
	require.Equal(t, "a || b", book.Steps()[0].When.Value)
	both := book.Steps()[1].When
	require.Equal(t, "(a || b) && c", both.Value)
	require.Equal(t, "book.yaml", filepath.Base(both.At(1).Source.Name))
	require.Equal(t, "steps.yaml", filepath.Base(both.At(len(both.Value)-1).Source.Name))
}

func TestPlacesKnowTheirNeighbours(t *testing.T) {
	p, err := schema.ParsePlaybook(source(head + `      - {place: before_host, ignore: [a], with: {stage: one}}
      - {id: a, action: x}
      - {id: b, action: x}
      - {place: after_host}
    finally:
      - {place: always_after_host}
  - {name: last, hosts: all, steps: [{place: after_run}]}
`))
	require.NoError(t, err)
	require.Equal(t, []string{"a", "b"}, ids(p.Steps()))
	before, after := p.Plays[0].Places[0], p.Plays[0].Places[1]
	require.Equal(t, [2]string{"", "a"}, [2]string{before.Previous, before.Next})
	require.Equal(t, [2]string{"b", ""}, [2]string{after.Previous, after.Next})
	require.False(t, after.RunsAfterFailure())
	require.True(t, p.Plays[0].Places[2].RunsAfterFailure())
	require.True(t, p.HasPlace(schema.AfterRun))
	require.False(t, p.HasPlace(schema.BeforeRun))
}

func TestPlaceNeedsItsOwnPosition(t *testing.T) {
	for play, want := range map[string]string{
		"steps: [{place: after_host}, {place: after_host}]":          "cannot come after after_host",
		"steps: [{place: after_run}], finally: [{id: a, action: x}]": "needs a play of its own",
	} {
		require.ErrorContains(t, playbook(source("version: 1\nname: a\nplays: [{name: p, hosts: all, "+play+"}]\n")), want, play)
	}
}

func TestOverlayCannotDeclarePlacesOrPutPlaysThere(t *testing.T) {
	require.ErrorContains(t, overlay(source("version: 1\ninsert: [{after: a, steps: [{place: after_host}]}]\n")),
		"only a play can declare a hook point")
	require.ErrorContains(t, overlay(source("version: 1\ninsert: [{at: after_run, plays: []}]\n")),
		"a hook point takes steps")
}

func TestStepsAtAPlaceAreKeptApart(t *testing.T) {
	const atPlace = "insert: [{at: before_host, steps: [{id: backup, action: x}]}]\n" // The playbook has this id, too.
	first := with(t, parseWhole(t), atPlace)
	second := with(t, first, "insert: [{after: backup, steps: [{id: more, action: x}]}]\nsteps: [{id: backup, off: not now}]\n")
	require.Equal(t, []string{"backup", "more"}, ids(second.Placed[0].Steps))
	require.Equal(t, "not now", second.Placed[0].Steps[0].Off)
	require.Equal(t, parseWhole(t).Steps(), second.Steps(), "the playbook's own steps are not changed")
	require.Empty(t, first.Placed[0].Steps[0].Off, "the earlier playbook is not changed")

	_, err := first.With(parseOverlay(t, atPlace))
	require.ErrorContains(t, err, `step id "backup" is already used`)
}

func TestPartOfAnOverlayThatFitsEveryPlaybook(t *testing.T) {
	earlier := parseOverlay(t, "insert: [{at: before_host, steps: [{id: drain, action: x}]}]\n")
	part := parseOverlay(t, `
vars: {x: 1}
insert:
  - {after: backup, steps: [{id: only_for_renew, action: x}]}
  - {at: after_host, steps: [{id: uncordon, action: x}]}
  - {before: drain, steps: [{id: silence, action: x}]}
  - {after: uncordon, steps: [{id: tell, action: x}]}
  - {after: drain, plays: [{name: own, hosts: all, steps: []}]}
steps: [{id: backup, timeout: 1s}, {id: drain, timeout: 1s}]
`).ForPlaces([]*schema.Overlay{earlier})

	require.Len(t, part.Insert, 3)
	for i, want := range []string{"uncordon", "silence", "tell"} {
		require.Equal(t, []string{want}, ids(part.Insert[i].Steps))
	}
	require.Len(t, part.Steps, 1)
	require.Equal(t, "drain", part.Steps[0].ID.Value)
	require.Empty(t, part.Vars)
}
