package files

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"certbook/engine"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// homes returns the step of the shipped playbooks for these users.
func homes(users ...string) *CopyFile {
	a := copyOf("/etc/kubernetes/admin.conf", ".kube/config")
	a.Users, a.Merge, a.Optional = users, "kubeconfig", true
	return a
}

// TestCopyFileUnresponsiveHome has a home directory on a file server that does not respond.
func TestCopyFileUnresponsiveHome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := hosttest.NewFake()
		f.Put("/etc/kubernetes/admin.conf", []byte("new"))
		f.Handle("sh", func(ctx context.Context, _ engine.Command) (engine.Output, error) {
			<-ctx.Done()
			return engine.Output{}, ctx.Err()
		})
		a := homes("ops")
		res, err := a.Check(t.Context(), f)
		require.NoError(t, err)
		require.Equal(t, []engine.Finding{{What: "the home directory of ops did not respond within 15s", Cure: "check the file system that is mounted there; to leave it out, disable this step in an overlay, or remove ops from its users"}}, res.Findings)
		begun := time.Now()
		require.NoError(t, a.Apply(t.Context(), f))
		require.Zero(t, time.Since(begun), "it is not retried")
	})
}
