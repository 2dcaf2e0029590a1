package launch

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/history"
)

// checkout returns the flags of a run whose files are all in a new directory.
func checkout(t *testing.T) *engine.Invocation {
	dir := t.TempDir()
	file := func(name string) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		return filepath.Join(dir, name)
	}
	return &engine.Invocation{
		Playbook: file("ours.yaml"), Inventory: file("inventory.yaml"), Set: []string{"force=true"}, Limit: "m1",
		Overlays: []string{file("site.yaml")}, SiteOverlays: []string{file("fleet.yaml")}, Vars: []string{file("vars.yaml")},
	}
}

func TestRepeatedRunHasTheFilesOfThePresentCheckout(t *testing.T) {
	earlier, present := checkout(t), checkout(t)
	run := &history.Run{Origin: engine.Origin{Invocation: earlier}}
	for given, want := range map[string]*engine.Invocation{"": earlier, present.Inventory: present} {
		o := Options{Documents: Documents{Inventory: given}}
		require.NoError(t, o.Repeat(run))
		assert.Equal(t, want, &engine.Invocation{
			Playbook: o.playbookOf(run), Inventory: o.Inventory, Set: o.Set, Limit: o.Limit,
			Overlays: o.Overlays, SiteOverlays: o.SiteOverlays, Vars: o.Vars,
		})
	}
}

func TestResumedRunOnlyLogsNewFilesIfItsInventoryIsGone(t *testing.T) {
	earlier, present := checkout(t), checkout(t)
	run := &history.Run{Origin: engine.Origin{Invocation: earlier}}
	assert.Equal(t, earlier, withMovedInventory(run, present))
	require.NoError(t, os.Remove(earlier.Inventory))
	assert.Equal(t, present, withMovedInventory(run, &engine.Invocation{Inventory: present.Inventory}))
	assert.Equal(t, earlier, withMovedInventory(run, &engine.Invocation{Inventory: "m1,"}))
}

func TestCommandThatFinishesARollbackHasItsFlags(t *testing.T) {
	assert.Empty(t, new(Options).rollbackFlags().Tail())
	o := Options{Documents: Documents{Limit: "m1", Overlays: []string{"/site.yaml"}, Vars: []string{"/vars.yaml"}, Set: []string{"restart=none"}}}
	for _, flag := range []string{" --limit m1", " -f /site.yaml", " --vars /vars.yaml", " --set restart=none"} {
		assert.Contains(t, o.rollbackFlags().Tail(), flag)
	}
}
