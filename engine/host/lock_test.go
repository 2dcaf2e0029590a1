package host_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

func TestLockCannotBeTaken(t *testing.T) {
	root := t.TempDir()
	h, err := host.Local(t.Context(), host.LocalOptions{Root: root})
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(filepath.Join(root, engine.LockFile), 0o700))
	_, err = h.Lock(t.Context(), hosttest.Ann("r1"), hosttest.Any)
	require.EqualError(t, err, filepath.Join(root, engine.LockFile)+" is not a regular file")
	_, err = h.ReadLock(t.Context())
	require.EqualError(t, err, filepath.Join(root, engine.LockFile)+" is not a regular file")

	gone, stop := context.WithCancel(t.Context())
	stop()
	_, err = h.Lock(gone, hosttest.Ann("r1"), hosttest.Any)
	require.ErrorIs(t, err, context.Canceled)
}
