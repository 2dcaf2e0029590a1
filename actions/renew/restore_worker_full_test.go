//go:build full

package renew

import "testing"

func TestRestoreWorkerWithMoreSeeds(t *testing.T) {
	t.Parallel()
	restoreRandomDamage(t, 12)
}
