package cli

import (
	"context"
	"testing"

	"certbook/cmd/certbook/sandbox"

	"github.com/stretchr/testify/require"
)

// startSandbox starts the components of a sandbox, until the test ends.
func startSandbox(t *testing.T, box *sandbox.Sandbox) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- box.Run(ctx, ready) }()
	t.Cleanup(func() { stop(); require.NoError(t, <-ended) })
	<-ready
}
