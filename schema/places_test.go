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
		"steps: [{place: after_host, with: {stage: one}}]":        "only the places before_run and before_host",
		"steps: [" + step + ", {place: after_host, ignore: [a]}]": "only the place before_host",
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
