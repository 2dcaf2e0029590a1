package history

import (
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestRollbackKnowsWhatWasThere also has names of hosts and files with a special meaning in YAML
// or expressions, and a step that changed nothing in the end.
func TestRollbackKnowsWhatWasThere(t *testing.T) {
	d := Dir(t.TempDir())
	void := stepEvent(engine.StepOK, "m2", "copy")
	void.Void = true
	elsewhere := stepEvent(engine.StepIntent, "null", "run")
	elsewhere.On = "lb1"
	d.write(t, id(1), engine.Origin{}, []string{"*m", "null", "m2"},
		stepEvent(engine.StepIntent, "*m", "copy"), fileWritten("*m", "/${x}", "old"), fileWritten("*m", "/${x}", "newer"), fileWritten("*m", "/none", ""), stepEvent(engine.StepChanged, "*m", "copy"),
		elsewhere, stepEvent(engine.StepChanged, "null", "run"),
		stepEvent(engine.StepIntent, "null", "back"), stepEvent(engine.StepFailed, "null", "back"), stepEvent(engine.StepReverted, "null", "back"),
		stepEvent(engine.StepIntent, "m2", "copy"), void, runFinished(engine.OutcomeOK))
	r, err := d.Rollback(id(1))
	require.NoError(t, err)
	require.Equal(t, []string{"*m", "null"}, r.Hosts)
	vars := r.Variables()
	require.Equal(t, id(1), vars["undo"].Plain())
	require.Equal(t, map[string]any{"*m": map[string]any{"/$${x}": "old"}, "null": map[string]any{}}, vars["hashes"].Plain())
	require.Equal(t, []string{"*m/copy (copy-file)", "null/run (copy-file on lb1)"}, r.Irreversible(engine.Registry{}), "nobody knows how to undo an unknown action")
	known := engine.Registry{"copy-file": {New: func(engine.Workspace) engine.Action { return revertible{} }}}
	require.Empty(t, r.Irreversible(known))
	require.True(t, r.Run.HasReplaced())
}

// TestRollbackOfAllAttempts names any attempt of an operation. Earlier versions undid one at a time.
func TestRollbackOfAllAttempts(t *testing.T) {
	d := Dir(t.TempDir())
	changes := []engine.Event{stepEvent(engine.StepIntent, "m1", "copy"), stepEvent(engine.StepChanged, "m1", "copy")}
	d.write(t, id(1), engine.Origin{}, []string{"m1"}, changes...)
	d.write(t, id(2), engine.Origin{Resumes: id(1)}, []string{"m1"}, changes...)
	d.write(t, id(3), engine.Origin{Resumes: id(2)}, []string{"m1"}, runFinished(engine.OutcomeUnchanged))
	for n := 1; n <= 3; n++ {
		r, err := d.Rollback(id(n))
		require.NoError(t, err)
		require.Equal(t, id(1), r.Run.ID)
		require.Equal(t, map[string]any{"m1": map[string]any{id(2): map[string]any{}, id(3): map[string]any{}}}, r.Variables()["resumes"].Plain())
	}

	d.write(t, id(4), engine.Origin{Undoes: id(2)}, []string{"m1"}, append(changes, runFinished(engine.OutcomeReverted))...)
	d.write(t, id(5), engine.Origin{Undoes: id(2)}, []string{"m1"}, append(changes, runFinished(engine.OutcomeOK))...)
	r, err := d.Rollback(id(1))
	require.NoError(t, err)
	for n, owned := range []bool{1: true, 2: true, 3: true, 4: true, 5: true, 6: false} {
		require.Equal(t, owned, r.Owns(id(n)), n)
	}
	last, err := d.LastChange()
	require.NoError(t, err)
	require.Equal(t, id(1), last.ID, "only its second attempt was undone")
	d.write(t, id(6), engine.Origin{Undoes: id(1)}, []string{"m1"}, append(changes, runFinished(engine.OutcomeOK))...)
	_, err = d.Resume(id(2))
	require.EqualError(t, err, "run "+id(2)+" was rolled back by run "+id(6)+"; start a new run instead")
}

// revertible is an action that a rollback can undo.
type revertible struct{ engine.Reverter }
