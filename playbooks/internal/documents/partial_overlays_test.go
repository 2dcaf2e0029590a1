package documents

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCheckTakesEveryOverlayOfARenewal(t *testing.T) {
	validate := func(playbook, change string) error {
		overlay := siteFile(t, "version: 1\nname: site\n"+change+"\n")
		return loadOnOneMaster(t, Request{Playbook: playbook, Overlays: overlay}).Validate()
	}
	for _, change := range []string{
		"steps: [{id: backup_kubernetes, off: our storage has snapshots}]",
		"steps: [{id: restart, with: {grace: 9s}}]",
		"insert: [{after: renew, steps: [{id: ours, action: run-command, with: {argv: [sync]}}]}]",
	} {
		require.NoError(t, validate("check", change), change)
		require.Error(t, validate("prune", change), "nothing of %s would apply", change)
	}
	require.ErrorContains(t, validate("check", "steps: [{id: bakup, off: it is misspelled}]"), "bakup")
}
