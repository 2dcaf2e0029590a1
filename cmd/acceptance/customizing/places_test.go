package customizing_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/playbooks"
	"certbook/playbooks/launch"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestGeneralExamplesFitEveryPlaybook compiles the examples that use places with every playbook that changes a
// cluster. Each of their steps must be in the plan.
func TestGeneralExamplesFitEveryPlaybook(t *testing.T) {
	t.Parallel()
	general := []string{"change-request", "drain", "etcd-snapshot", "load-balancer", "notify", "pause", "silence", "window"}
	var overlays []*schema.Overlay
	for _, name := range general {
		overlay, err := launch.ReadOverlay(fmt.Sprintf("../../../playbooks/examples/%s/overlay.yaml", name))
		require.NoError(t, err)
		overlays = append(overlays, overlay)
	}
	inventory, err := schema.ParseInventory(&schema.Source{Name: "inventory.yaml", Data: []byte(everyRole)})
	require.NoError(t, err)
	for _, name := range slices.DeleteFunc(playbooks.Names(), func(name string) bool { return name == "check" || name == "prune" }) {
		book, err := launch.ReadPlaybook(name)
		require.NoError(t, err)
		for _, place := range schema.PlaceNames() {
			require.True(t, book.HasPlace(place), "%s lacks %s", name, place)
		}
		run := engine.RunInfo{ID: history.NewID(time.Now())}
		plan, err := engine.Compiler{Registry: launch.Actions(), Playbook: book, Overlays: overlays, Inventory: inventory, Run: run}.Compile()
		require.NoError(t, err, name)
		require.Empty(t, plan.Unused, name)
		require.Empty(t, plan.Warnings, name)
	}
}

const everyRole = `version: 1
hosts: {m1: , m2: , e1: , w1: }
groups: {masters: {hosts: [m1, m2]}, etcd: {hosts: [e1]}, workers: {hosts: [w1]}}
`

// TestPlacesOfAnOverlayForRenew names an overlay in the inventory that also changes a step of renew. A rotation takes
// its steps at places, and the variable that only those read.
func TestPlacesOfAnOverlayForRenew(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	inventory := filepath.Join(dir, "inventory.yaml")
	require.NoError(t, os.WriteFile(inventory, []byte(everyRole+"overlays: [site.yaml]\n"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "site.yaml"), []byte(`version: 1
vars: {team: ops, copies: 3}
steps: [{id: backup_kubernetes, with: {keep: "${vars.copies}"}}]
insert: [{at: before_host, steps: [{id: gate, action: confirm, with: {message: "${vars.team}?"}}]}]
`), 0o600))
	for playbook, want := range map[string]string{"renew": "renew.gate", "rotate-ca": "sign_on_workers.gate", "recover": "gate"} {
		job, err := launch.New(launch.Options{Documents: launch.Documents{Inventory: inventory}}).Load(t.Context(), playbook)
		require.NoError(t, err)
		plan, err := job.Compile()
		require.NoError(t, err, playbook)
		var asking []string
		for _, play := range plan.Plays {
			for _, step := range play.Steps {
				if step.Action == "confirm" {
					asking = append(asking, step.ID)
				}
			}
		}
		require.Contains(t, asking, want, playbook)
	}
}

func TestPlaybooksListsPlaces(t *testing.T) {
	t.Parallel()
	code, text, _ := clitest.Certbook(t, "playbooks", "rotate-sa-key")
	require.Zero(t, code)
	require.Contains(t, text, "\n#   before_host        trust, sign, drop\n")
}
