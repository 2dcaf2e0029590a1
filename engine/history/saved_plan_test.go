package history

import (
	"os"
	"path/filepath"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestSavedPlan checks that what a saved plan was made of comes from a log that nobody else can
// write, and only for the file that was saved.
func TestSavedPlan(t *testing.T) {
	d := Dir(t.TempDir())
	file, data := filepath.Join(t.TempDir(), "plan.json"), []byte("the plan")
	d.plans().write(t, id(1), engine.Origin{Plan: true, Invocation: &engine.Invocation{Playbook: "renew", Limit: "m1"}}, []string{"m1"}, runFinished(engine.OutcomeOK))
	require.NoError(t, d.SavePlan(id(1), file, data))
	written, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, data, written)
	run, err := d.SavedPlan(id(1), written)
	require.NoError(t, err)
	require.Equal(t, "m1", run.Origin.Invocation.Limit)

	_, err = d.SavedPlan(id(1), []byte("another plan"))
	require.ErrorContains(t, err, "was changed after it was saved")
	_, err = d.SavedPlan(id(2), data)
	require.ErrorContains(t, err, "was not saved on this machine")
	_, err = d.SavedPlan("../"+id(1), data)
	require.ErrorContains(t, err, "is not the ID of a plan")

	for _, name := range []string{savedName, logName} {
		private := filepath.Join(string(d), "plans", id(1), name)
		require.NoError(t, os.Chmod(private, 0o666))
		_, err = d.SavedPlan(id(1), data)
		require.ErrorAs(t, err, new(*UntrustedError), name)
		require.NoError(t, os.Chmod(private, 0o600))
	}

	link := filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Symlink(file, link))
	require.ErrorContains(t, d.SavePlan(id(1), link, data), "is not a regular file")
}
