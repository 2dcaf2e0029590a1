package documents

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// loadOnOneMaster loads some documents for the master m1.
func loadOnOneMaster(t *testing.T, r Request) *Loaded {
	r.Inventory = InventorySource{Inventory: "m1,"}.Read
	r.Notice = func(...string) {}
	docs, err := Load(r)
	require.NoError(t, err)
	return docs
}

func siteFile(t *testing.T, text string) []string {
	file := filepath.Join(t.TempDir(), "site.yaml")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	return []string{file}
}

func TestOnlySetMakesForceARequest(t *testing.T) {
	require.True(t, loadOnOneMaster(t, Request{Playbook: "renew", Set: []string{"force=true"}}).isTypedTrue("force"))
	require.False(t, loadOnOneMaster(t, Request{Playbook: "renew", Vars: siteFile(t, "force: true\n")}).isTypedTrue("force"))
	overlay := siteFile(t, "version: 1\nname: site\nvars: {force: true}\n")
	require.False(t, loadOnOneMaster(t, Request{Playbook: "renew", Overlays: overlay}).isTypedTrue("force"))
}
