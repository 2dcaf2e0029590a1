package files

import (
	"os"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestWriteFile(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/etc/proxy.cfg"), "old", 0o640)
	write := func(dest, text, mode string) *WriteFile {
		a := WriteFileSpec().New(engine.Workspace{Run: "run", Step: "write" + mode}).(*WriteFile)
		a.Dest, a.Text, a.Mode = dest, text, mode
		require.NoError(t, a.Validate())
		return a
	}
	requireFile := func(name, text string, mode os.FileMode) {
		t.Helper()
		require.Equal(t, text, nodetest.Text(t, at(name)))
		info, err := os.Stat(at(name))
		require.NoError(t, err)
		require.Equal(t, mode, info.Mode())
	}
	a := write("/etc/proxy.cfg", "new", "")
	require.Equal(t, "the text of this step", nodetest.RunStep(t, a, h).Done[0].To)
	requireFile("/etc/proxy.cfg", "new", 0o640)
	nodetest.RequireClean(t, write("/etc/proxy.cfg", "new", ""), h)
	require.NoError(t, a.Revert(t.Context(), h))
	requireFile("/etc/proxy.cfg", "old", 0o640)

	nodetest.RunStep(t, write("/etc/secret", "password: hunter2", ""), h)
	requireFile("/etc/secret", "password: hunter2", 0o600)
	a = write("/etc/secret", "password: hunter2", "0644")
	nodetest.RunStep(t, a, h)
	requireFile("/etc/secret", "password: hunter2", 0o644)
	require.NoError(t, a.Revert(t.Context(), h))
	requireFile("/etc/secret", "password: hunter2", 0o600)

	a.Dest = "proxy.cfg"
	require.EqualError(t, a.Validate(), `dest: "proxy.cfg" is not an absolute path`)
}
