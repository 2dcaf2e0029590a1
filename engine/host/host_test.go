package host_test

import (
	"context"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host/hosttest"
)

func TestFake(t *testing.T) {
	hosttest.Run(t, func(*testing.T) (engine.Machine, string) {
		f := hosttest.NewFake()
		f.Handle("sleep", func(ctx context.Context, _ engine.Command) (engine.Output, error) {
			<-ctx.Done()
			return engine.Output{Code: -1}, ctx.Err()
		})
		return f, "/work"
	})
}

// scratchIn returns a new directory that other users may enter, if possible below parent.
func scratchIn(t *testing.T, parent string) string {
	t.Helper()
	dir, err := os.MkdirTemp(parent, "certbook-test-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	require.NoError(t, os.Chmod(dir, 0o755)) // the suite has a directory of another user in it
	return dir
}
