package actions

import (
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestEarlierAttemptsCanBeReverted: what an action reverts within a run, it also reverts after a resume.
func TestEarlierAttemptsCanBeReverted(t *testing.T) {
	for name, spec := range Registry(Context{}) {
		if spec.Rollback() == engine.Reverted {
			require.Implements(t, (*engine.Restorer)(nil), spec.New(engine.Workspace{}), name)
		}
	}
}
