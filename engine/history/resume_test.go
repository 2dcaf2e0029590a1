package history

import (
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestResumeTheNewestHalfDone checks that a run which has changed nothing does not
// hide an earlier interrupted one, but one that has changed something does.
func TestResumeTheNewestHalfDone(t *testing.T) {
	d := Dir(t.TempDir())
	d.write(t, id(1), engine.Origin{}, []string{"m1"}, stepEvent(engine.StepIntent, "m1", "copy"))
	d.write(t, id(2), engine.Origin{}, []string{"m1"}, runFinished(engine.OutcomeUnchanged))
	r, err := d.Resume("")
	require.NoError(t, err)
	require.Equal(t, id(1), r.Run.ID)
	require.True(t, r.Owns(id(1)))
	require.False(t, r.Owns(id(2)))
	require.True(t, d.Resumable(id(1)))
	require.False(t, d.Resumable(id(9)), "another controller has its log")
	require.False(t, d.Resumable("../"+id(1)))

	d.write(t, id(3), engine.Origin{}, []string{"m1"}, runFinished(engine.OutcomeOK))
	r, err = d.Resume("")
	require.NoError(t, err)
	require.Equal(t, id(1), r.Run.ID)

	d.write(t, id(4), engine.Origin{}, []string{"m1"}, stepEvent(engine.StepIntent, "m1", "copy"), runFinished(engine.OutcomeOK))
	_, err = d.Resume("")
	require.EqualError(t, err, "run "+id(4)+" succeeded; there is nothing to resume")
}

// TestNotResumable checks the reasons why a run cannot be resumed.
func TestNotResumable(t *testing.T) {
	d := Dir(t.TempDir())
	for n, c := range []struct {
		origin engine.Origin
		want   string
	}{
		{engine.Origin{Plan: true}, "is a plan, not a run"},
		{engine.Origin{Undoes: "r0"}, "retry with 'certbook rollback r0'"},
		{engine.Origin{Resumes: id(90)}, "no such run"},
		{engine.Origin{Invocation: &engine.Invocation{Set: []string{"token=REDACTED"}}}, "does not have the values of all --set flags"},
	} {
		d.write(t, id(n), c.origin, []string{"m1"})
		_, err := d.Resume(id(n))
		require.ErrorContains(t, err, c.want)
	}
	d.write(t, id(10), engine.Origin{Resumes: id(11)}, nil)
	d.write(t, id(11), engine.Origin{Resumes: id(10)}, nil)
	_, err := d.Resume(id(11))
	require.ErrorContains(t, err, "each resumed the other")
}

// TestResumeRepairsEachRun checks that each interrupted run is repaired on the hosts that it did
// not finish, whatever their names, and that finished work is repeated only if it was rolled back.
func TestResumeRepairsEachRun(t *testing.T) {
	d := Dir(t.TempDir())
	hosts := []string{"::1", "null", "*m", "m[1]", "done"}
	var events []engine.Event
	for _, h := range hosts {
		events = append(events, stepEvent(engine.StepIntent, h, "copy"))
	}
	d.write(t, id(1), engine.Origin{}, hosts, append(events, stepEvent(engine.StepChanged, "done", "copy"), finished("done", engine.OutcomeOK))...)
	d.write(t, id(2), engine.Origin{Resumes: id(1)}, hosts, stepEvent(engine.StepIntent, "null", "copy"), stepEvent(engine.StepChanged, "null", "copy"), finished("null", engine.OutcomeOK), stepEvent(engine.StepIntent, "::1", "copy"))
	r, err := d.Resume("")
	require.NoError(t, err)
	require.Equal(t, map[string][]string{"one": {"done", "null"}}, r.Done.Done)
	require.True(t, r.Owns(id(1)))

	of := &schema.Playbook{Plays: []schema.Play{{Name: schema.Text{Value: "one"}}}}
	plays := r.Playbook(of).Plays
	require.Len(t, plays, 3)
	require.Len(t, of.Plays, 1)
	for i, want := range []struct{ run, hosts string }{{id(2), "::1"}, {id(1), "*m,::1,m[1],null"}} {
		require.Equal(t, "repair "+want.run, plays[i].Name.Value)
		require.Equal(t, want.hosts, plays[i].Hosts.String())
		require.Equal(t, want.run, plays[i].Steps[0].With["run"].Plain())
	}
	require.NotEqual(t, plays[0].Steps[0].ID.Value, plays[1].Steps[0].ID.Value)

	undo := finished("done", engine.OutcomeOK)
	undo.Play = "rollback"
	intent := stepEvent(engine.StepIntent, "done", "undo")
	intent.Play = "rollback"
	d.write(t, id(3), engine.Origin{Undoes: id(1)}, []string{"done"}, intent, undo, runFinished(engine.OutcomeOK))
	r, err = d.Resume(id(2))
	require.NoError(t, err)
	require.Equal(t, map[string][]string{"one": {"null"}}, r.Done.Done)
}

// TestOtherDocuments names a document or the shipped playbook that has changed.
func TestOtherDocuments(t *testing.T) {
	r := &Run{ID: "r1", Origin: engine.Origin{Version: "v1", Documents: map[string]string{"<renew.yaml>": "a", "i.yaml": "b"}}}
	require.NoError(t, r.CheckDocuments(map[string]string{"<renew.yaml>": "a", "./i.yaml": "b"}, ""))
	require.EqualError(t, r.CheckDocuments(map[string]string{"<renew.yaml>": "c", "i.yaml": "b"}, ""),
		"cannot resume run r1: changed since it was started: the built-in playbook renew of certbook v1")
	require.EqualError(t, r.CheckDocuments(map[string]string{"<renew.yaml>": "a", "i.yaml": "c"}, ""),
		"cannot resume run r1: changed since it was started: i.yaml")
}
