package customizing_test

import (
	"fmt"
	"testing"
	"time"

	"certbook/engine"
	"certbook/engine/history"
	"certbook/playbooks/launch"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// The two ways in which an overlay takes the work from a step.
const (
	turnedOff = "off: we do that ourselves"
	replaced  = "action: run-command, with: {argv: ['true'], undo: ['true']}"
)

// indispensable has the steps whose outputs others need, by playbook.
var indispensable = map[string][]string{
	"renew":   {"expiry", "this_master", "all_masters", "result"},
	"classic": {"expiry", "all_masters", "result"},
}

// stepsOf returns a built-in playbook, and the IDs of its steps.
func stepsOf(t *testing.T, playbook string) (book *schema.Playbook, ids []string) {
	t.Helper()
	book, err := launch.ReadPlaybook(playbook)
	require.NoError(t, err)
	for _, step := range book.Steps() {
		if step.Action.Value != "" {
			ids = append(ids, step.ID.Value)
		}
	}
	return book, ids
}

func compileWith(t *testing.T, book *schema.Playbook, patches string) error {
	t.Helper()
	inventory, err := schema.ParseInventory(&schema.Source{Name: "inventory.yaml", Data: []byte(everyRole)})
	require.NoError(t, err)
	overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: []byte("version: 1\nsteps: [" + patches + "]")})
	require.NoError(t, err)
	_, err = engine.Compiler{
		Registry: launch.Actions(), Playbook: book, Overlays: []*schema.Overlay{overlay}, Inventory: inventory,
		Run: engine.RunInfo{ID: history.NewID(time.Now())},
	}.Compile()
	return err
}

func TestStepThatCanBeTurnedOffCanBeReplaced(t *testing.T) {
	t.Parallel()
	for playbook, want := range indispensable {
		book, ids := stepsOf(t, playbook)
		for _, change := range []string{turnedOff, replaced} {
			var refused []string
			for _, id := range ids {
				if err := compileWith(t, book, fmt.Sprintf("{id: %s, %s}", id, change)); err != nil {
					refused = append(refused, id)
					require.ErrorContains(t, err, "site.yaml:2:")
					require.NotContains(t, err.Error(), playbook+".yaml")
				}
			}
			require.Equal(t, want, refused, "%s: %s", playbook, change)
		}
	}
}

func TestOutputsOfAReplacedStep(t *testing.T) {
	t.Parallel()
	book, _ := stepsOf(t, "renew")
	read := func(condition string) error {
		return compileWith(t, book, fmt.Sprintf("{id: renew, %s}, {id: restart, when: '%s'}", replaced, condition))
	}
	require.NoError(t, read("steps.renew.rc == 0"))
	require.NoError(t, read("len(steps.renew.renewed ?? []) > 0"))
	require.ErrorContains(t, read("len(steps.renew.renewed) > 0"), "need the outputs of renew-certs: restart;")
	require.ErrorContains(t, read("(steps.renew.code ?? 0) == 0"), `has no output "code"`)
}
