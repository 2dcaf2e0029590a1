package sandbox

import (
	"context"
	"fmt"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSandboxEndsIfOneKubeletFails(t *testing.T) {
	s, err := New(t.TempDir(), "true", ValidFor)
	require.NoError(t, err)
	taken, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", s.masters[1].ports.kubelet))
	require.NoError(t, err)
	defer taken.Close()

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.ErrorIs(t, s.Run(ctx, make(chan struct{})), syscall.EADDRINUSE)
	require.NoError(t, ctx.Err(), "the other kubelets must not go on")
}
