package contract_test

import (
	"slices"
	"strings"
	"testing"

	"certbook/actions"
	"certbook/cmd/internal/clitest"
	"certbook/engine"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// sharedTarget is one step whose target already holds other people's data. testdata/foreign.yaml has them, and
// TestForeignContentStays carries them out. Scripts run as those of a [testCase] do.
type sharedTarget struct {
	Action, Name string
	Running      bool // The components of the sandbox run.

	Given   string    // a script that prepares the host
	Earlier yaml.Node // a step of an earlier run
	Then    string    // a script that follows that run
	With    yaml.Node
	Judge   string // a script that must succeed after the run, to show that the step has done its work

	// Foreign is a script that prints what belongs to others inside the target. Neither the run nor the rollback may
	// change its output. Whole files, modes and owners are compared without it.
	Foreign string

	Change   string // a script that makes somebody else's change between the run and the rollback
	Conflict string // The rollback prints this, because that change is to something that the run has changed.
	Undone   string // a script that must succeed after the rollback; "" if the step has no rollback, or there is a conflict
}

// actionsForUsers returns the actions that 'certbook actions' lists before the private ones.
func actionsForUsers(t *testing.T) (names []string) {
	t.Helper()
	_, list, _ := clitest.Certbook(t, "actions")
	list, _, found := strings.Cut(list, "Private steps")
	require.True(t, found)
	registry := actions.Registry(actions.Context{})
	for line := range strings.Lines(list) {
		name, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		if _, isAction := registry[name]; isAction {
			names = append(names, name)
		}
	}
	require.Subset(t, names, coveredActions(t))
	return names
}

func writes(spec engine.Spec) bool {
	_, applies := spec.New(engine.Workspace{}).(engine.Applier)
	return applies && !spec.OnlyRestarts && (spec.Effect == engine.Changes || spec.Effect == engine.Prepares)
}

func TestEveryActionThatWritesHasAForeignTarget(t *testing.T) {
	registry, targets := actions.Registry(actions.Context{}), readYAML[sharedTarget](t, "foreign")
	for _, target := range targets {
		assert.NotContains(t, []string{target.Given, target.Judge, target.Foreign, target.Change}, "",
			"the target %q of %s needs given, judge, foreign and change", target.Name, target.Action)
	}
	for _, action := range actionsForUsers(t) {
		hasTarget := slices.ContainsFunc(targets, func(target sharedTarget) bool { return target.Action == action })
		assert.Equal(t, writes(registry[action]), hasTarget, "testdata/foreign.yaml must have a target for %s if it writes", action)
	}
}
