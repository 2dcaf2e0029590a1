package actions

import (
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func TestRunOfAReleaseKeepsArgumentsThatAreRefusedNow(t *testing.T) {
	isRepair := false
	compile := func(with, continues string) error {
		text := "version: 1\nname: old\nplays: [{name: old, hosts: all, steps: [{id: tell, action: http-request, with: " + with + "}]}]\n"
		book, err := schema.ParsePlaybook(&schema.Source{Name: "old.yaml", Data: []byte(text)})
		require.NoError(t, err)
		inventory, err := schema.ParseInventory(&schema.Source{Name: "inventory.yaml", Data: []byte("version: 1\nhosts: {m1: {}}\n")})
		require.NoError(t, err)
		run := engine.RunInfo{ID: "second", Operation: continues}
		_, err = engine.Compiler{Playbook: book, Inventory: inventory, Registry: Registry(Context{}), Run: run, IsRepair: isRepair}.Compile()
		return err
	}
	const onceAccepted = "{url: 'http://127.0.0.1', status: [200, 2010]}"
	require.ErrorContains(t, compile(onceAccepted, ""), "2010 is not a status code")
	require.NoError(t, compile(onceAccepted, "first"))
	require.ErrorContains(t, compile("{url: nowhere}", "first"), "want a URL", "no release has accepted this")
	isRepair = true
	require.NoError(t, compile(onceAccepted, ""))
}
