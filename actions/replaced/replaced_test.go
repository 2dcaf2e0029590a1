package replaced

import (
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestRestore undoes a run that has replaced a file twice, created one and removed one.
func TestRestore(t *testing.T) {
	h, at := nodetest.TempHost(t)
	ctx := t.Context()
	nodetest.Put(t, at("/etc/twice"), "old", 0o600)
	nodetest.Put(t, at("/etc/removed"), "old", 0o600)
	one, two := Stash{Dir: engine.ReplacedDir + "/run/one"}, Stash{Dir: engine.ReplacedDir + "/run/two"}
	require.NoError(t, one.Write(ctx, h, "/etc/twice", []byte("new"), engine.FileOptions{}))
	require.NoError(t, two.Write(ctx, h, "/etc/twice", []byte("newer"), engine.FileOptions{}))
	require.NoError(t, two.Write(ctx, h, "/etc/new", []byte("new"), engine.FileOptions{}))
	require.NoError(t, h.Remove(ctx, "/etc/removed", two.Dir))
	require.FileExists(t, at(engine.ReplacedDir+"/run/"+Marker), "otherwise it is never pruned")

	read := func(restored bool) []File {
		files, err := Read(ctx, h, "run")
		require.NoError(t, err)
		require.Len(t, files, 3)
		for _, f := range files {
			require.Equal(t, restored, f.Restored(), f.Path)
			require.Equal(t, !restored, f.Untouched(), f.Path)
		}
		return files
	}
	homes, err := Restore(ctx, h, read(false), engine.ReplacedDir+"/rollback/undo")
	require.NoError(t, err)
	require.Empty(t, homes)
	require.Equal(t, "old", nodetest.Text(t, at("/etc/twice")))
	require.Equal(t, "old", nodetest.Text(t, at("/etc/removed")))
	require.NoFileExists(t, at("/etc/new"))
	read(true)
}

// TestRestoreFails: only a file outside home directories makes the rollback fail.
func TestRestoreFails(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/saved"), "old", 0o600)
	homes, err := Restore(t.Context(), h, []File{{Path: "/home/x/config", User: "no-such-user", Saved: "/saved", Old: "a"}}, "/undo/step")
	require.NoError(t, err)
	require.ErrorContains(t, homes["no-such-user"], "no-such-user")
	homes, err = Restore(t.Context(), h, []File{{Path: "/etc/a", Saved: "/lost", Old: "a"}}, "/undo/step")
	require.Error(t, err)
	require.Empty(t, homes)
}
