package schema_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/schema"
)

func TestWhatLooksLikeAFleet(t *testing.T) {
	for text, want := range map[string]bool{
		"clusters: []":                   true,
		"waves: []":                      true,
		"version: 1":                     false,
		"{clusters: [], plays: []}":      false,
		"{clusters: [], hosts: {}}":      false,
		"{clusters: [], apiVersion: v1}": false, // A kubeconfig has clusters, too.
		"clusters: [":                    false,
	} {
		require.Equal(t, want, schema.IsFleet(source(text)), text)
	}
}

func TestFleetHasDefaultsAndPositionsOfWaves(t *testing.T) {
	f, err := schema.ParseFleet(source("version: 1\nclusters: [{inventory: a.yaml}]\nwaves:\n  - name: canary\n  - parallel: 5\n"))
	require.NoError(t, err)
	require.Equal(t, "a.yaml", f.Clusters[0].Inventory.Value)
	require.True(t, f.Resume)
	require.Equal(t, 1, f.Waves[0].Parallel)
	require.Equal(t, "doc.yaml:5:5", f.Waves[1].Pos.String())
}

func fleetDocument(src *schema.Source) error { _, err := schema.ParseFleet(src); return err }

func TestBrokenFleets(t *testing.T) {
	for text, want := range map[string]mistake{
		"":                           {"1:1", "the file is empty"},
		"version: 1\n":               {"1:1", `missing key "clusters"`},
		"version: 1\nclusters: []\n": {"2:1", "clusters is empty; a fleet needs at least one cluster"},
	} {
		require.Equal(t, []mistake{want}, mistakes(t, fleetDocument, text))
	}
}
