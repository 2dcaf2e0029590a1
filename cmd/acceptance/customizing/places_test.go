package customizing_test

import (
	"os"
	"path/filepath"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/playbooks/launch"

	"github.com/stretchr/testify/require"
)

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
