package launch

import (
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/engine"
)

func TestAdviceDoesNotReadAPipeAgain(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "hosts")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))

	assert.NotNil(t, Loader(&engine.Invocation{Inventory: "m1,"}))
	assert.Nil(t, Loader(&engine.Invocation{Inventory: pipe}))
	assert.Nil(t, Loader(&engine.Invocation{Inventory: "m1,", HostChoice: engine.HostChoice{MoreInventories: []string{pipe}}}))
}
