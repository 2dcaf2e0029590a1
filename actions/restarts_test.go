package actions_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"certbook/actions"
	"certbook/engine"
)

// The question of a repair names only the restarts that actions declare.
func TestActionsThatRestartSaySo(t *testing.T) {
	for name, spec := range actions.Registry(actions.Context{}) {
		if spec.Verb == "restart" || spec.Verb == "reload" || spec.OnlyRestarts {
			assert.Implements(t, (*engine.Restarter)(nil), spec.New(engine.Workspace{}), name)
		}
	}
}
