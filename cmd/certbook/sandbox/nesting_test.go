package sandbox

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestComponentRunsNoSandbox(t *testing.T) {
	t.Setenv(componentEnv, "1")
	require.ErrorContains(t, new(Sandbox).Run(t.Context(), make(chan struct{})), "cannot run another sandbox")
}
