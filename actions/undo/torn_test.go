package undo

import (
	"os"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/actions/replaced"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestRepairLeavesLaterChanges has a batch that was cut off after its first file. Another run has replaced the third since.
func TestRepairLeavesLaterChanges(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/new"), "new", 0o600)
	var batch []engine.Copy
	for _, file := range []string{"/a", "/b", "/c"} {
		nodetest.Put(t, at(file), "old", 0o600)
		batch = append(batch, engine.Copy{Src: "/new", Dst: file})
	}
	stash := replaced.Stash{Dir: engine.Workspace{Run: "one", Step: "step"}.Replaced()}
	require.NoError(t, stash.InstallAll(t.Context(), h, batch))
	nodetest.Put(t, at("/b"), "old", 0o600)
	nodetest.Put(t, at("/c"), "later", 0o600)

	nodetest.RunStep(t, &RepairRun{Run: "one"}, h)
	require.Equal(t, "old", nodetest.Text(t, at("/a")))
	require.Equal(t, "later", nodetest.Text(t, at("/c")))
}

// TestAnOpenFileIsNoTornBatch has a rollback that restores one file of a batch, and has to leave the other.
func TestAnOpenFileIsNoTornBatch(t *testing.T) {
	h, at := nodetest.TempHost(t)
	for file, text := range map[string]string{"/new": "new", "/open": "old", "/closed": "old"} {
		nodetest.Put(t, at(file), text, 0o600)
	}
	stash := replaced.Stash{Dir: engine.Workspace{Run: "one", Step: "step"}.Replaced()}
	require.NoError(t, stash.InstallAll(t.Context(), h, []engine.Copy{{Src: "/new", Dst: "/open"}, {Src: "/new", Dst: "/closed"}}))
	open, err := os.OpenFile(at("/open"), os.O_WRONLY, 0)
	require.NoError(t, err)
	defer open.Close()

	res := nodetest.RunStep(t, &UndoRun{Run: "one", now: time.Now, workspace: engine.Workspace{Run: "two", Step: "undo"}}, h)
	require.Regexp(t, "leaves /open, because a process is writing", res.Findings)
	require.Equal(t, "new", nodetest.Text(t, at("/open")))
	require.Equal(t, "old", nodetest.Text(t, at("/closed")))
}
