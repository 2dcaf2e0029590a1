package history

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// logged is a run on m1 and m2 for tests of lists.
type logged struct {
	engine.Origin
	changes string         // a host
	outcome engine.Outcome // "" if it is cut off
}

func nth(i int) string { return fmt.Sprintf("20260101T00000%dZ-0", i) }

func dirWith(t *testing.T, runs ...logged) Dir {
	t.Helper()
	d := Dir(t.TempDir())
	for i, r := range runs {
		r.Invocation = cmp.Or(r.Invocation, &engine.Invocation{})
		events := []engine.Event{{Kind: engine.RunStarted, Origin: &r.Origin, Hosts: []string{"m1", "m2"}}}
		if r.changes != "" {
			events = append(events, engine.Event{Kind: engine.StepIntent, Host: r.changes, Step: "a"}, engine.Event{Kind: engine.FileWritten, Host: r.changes, Path: "/a", Before: "-"})
		}
		if r.outcome != "" {
			events = append(events, engine.Event{Kind: engine.RunFinished, Outcome: r.outcome})
		}
		log, err := d.Create(nth(i))
		require.NoError(t, err)
		for _, e := range events {
			e.Run, e.Time = nth(i), time.Date(2026, 1, 1, 0, 0, i, 0, time.UTC)
			require.NoError(t, log.Write(e))
		}
		require.NoError(t, log.Close())
	}
	return d
}

// TestIndexIsOnlyACopy compares the runs with those from the logs, whatever happens to the index.
func TestIndexIsOnlyACopy(t *testing.T) {
	d := dirWith(t, logged{changes: "m1"}, logged{outcome: engine.OutcomeOK})
	want, errs := d.Runs()
	require.Empty(t, errs)
	file := filepath.Join(string(d), indexName)
	whole, err := os.ReadFile(file)
	require.NoError(t, err)
	flipped := slices.Clone(whole)
	flipped[len(whole)-6] ^= 1
	for _, text := range [][]byte{whole, nil, whole[:len(whole)/2], flipped} {
		require.NoError(t, os.WriteFile(file, text, 0o600))
		got, _ := d.Runs()
		require.Equal(t, want, got)
		require.Len(t, d.readIndex(), 2)
	}

	forged := d.readIndex()[nth(0)]
	forged.Run.Origin.User = "forged"
	require.NoError(t, d.writeIndex([]indexed{forged}))
	got, _ := d.Runs()
	require.Equal(t, "forged", got[0].Origin.User, "an unchanged log is not read")
	require.NoError(t, os.Chmod(file, 0o666))
	got, _ = d.Runs()
	require.Equal(t, want, got, "others could have written the index")

	require.NoError(t, os.WriteFile(d.Log(nth(0)), []byte("changed\n"), 0o600))
	require.NoError(t, os.Remove(d.Log(nth(1))))
	got, errs = d.Runs()
	require.Empty(t, got)
	require.Len(t, errs, 1)
}

// TestIndexKeepsEachField notices a private field of a Run that has no place in the index.
func TestIndexKeepsEachField(t *testing.T) {
	private := slices.DeleteFunc(reflect.VisibleFields(reflect.TypeFor[Run]()), reflect.StructField.IsExported)
	const stampAndRun, joined = 2, 1 // The keys that were joined come from the status, and not from the log.
	require.Len(t, private, reflect.TypeFor[indexed]().NumField()-stampAndRun+joined)
}

func TestOpen(t *testing.T) {
	const ok = engine.OutcomeOK
	type origin = engine.Origin
	for name, c := range map[string]struct {
		later []logged
		open  int
	}{
		"nothing":                  {nil, 1},
		"resumed":                  {[]logged{{origin{Resumes: nth(0)}, "", ok}}, 0},
		"resume refused":           {[]logged{{origin{Resumes: nth(0)}, "", engine.OutcomeUnchanged}}, 1},
		"undone":                   {[]logged{{origin{Undoes: nth(0)}, "m1", ok}}, 0},
		"rollback cut off":         {[]logged{{origin{Undoes: nth(0)}, "m1", ""}}, 2},
		"rollback repeated":        {[]logged{{origin{Undoes: nth(0)}, "m1", ""}, {origin{Undoes: nth(0)}, "", ok}}, 0},
		"another playbook":         {[]logged{{origin{Playbook: "prune"}, "m1", ok}}, 1},
		"again, with no change":    {[]logged{{origin{}, "m2", ok}}, 1},
		"again, with a change":     {[]logged{{origin{}, "m1", ok}}, 0},
		"again, and then resumed":  {[]logged{{origin{}, "m1", ok}, {origin{Resumes: nth(0)}, "", engine.OutcomeUnchanged}}, 0},
		"given up":                 {[]logged{{origin{Playbook: "check", BreakLock: true}, "", ok}}, 0},
		"another cluster given up": {[]logged{{origin{BreakLock: true, Invocation: &engine.Invocation{Inventory: "x"}}, "m1", ok}}, 1},
	} {
		runs, errs := dirWith(t, append([]logged{{changes: "m1"}}, c.later...)...).Runs()
		require.Empty(t, errs)
		require.Len(t, runs.Open(), c.open, name)
	}
}
