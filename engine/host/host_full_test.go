//go:build full

package host_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

// TestLocal takes the lock of this machine if it runs as root, so it needs the isolation of the full tests.
func TestLocal(t *testing.T) {
	t.Parallel()
	hosttest.Run(t, func(t *testing.T) (engine.Machine, string) {
		h, err := host.Local(t.Context(), host.LocalOptions{})
		require.NoError(t, err)
		return h, scratch(t)
	})
}

// scratch returns a directory in memory if possible, because the suite syncs many files
// and the disk may be busy.
func scratch(t *testing.T) string {
	t.Helper()
	return scratchIn(t, "/dev/shm")
}

func TestLocalRoot(t *testing.T) {
	t.Parallel()
	root := filepath.Join(scratchIn(t, os.TempDir()), "a root's [directory] *")
	require.NoError(t, os.Mkdir(root, 0o755))
	hosttest.Run(t, func(t *testing.T) (engine.Machine, string) {
		h, err := host.Local(t.Context(), host.LocalOptions{Root: root})
		require.NoError(t, err)
		return h, "/"
	})
	require.FileExists(t, filepath.Join(root, "write/plain"))
}
