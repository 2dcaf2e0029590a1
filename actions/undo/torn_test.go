package undo

import (
	"testing"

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
