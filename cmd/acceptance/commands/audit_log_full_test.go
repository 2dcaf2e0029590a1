//go:build full

package commands_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestSignedEventfulLog signs the log of a run with every kind of event.
func TestSignedEventfulLog(t *testing.T) {
	t.Parallel()
	key, signers := clitest.SignKey(t, "")
	log := eventfulLog(t, "--sign-key", key, "--copy-checkpoint")
	code, out, _ := clitest.Certbook(t, "audit", "verify", log, "--allowed-signers", signers)
	require.Zero(t, code)
	require.Contains(t, out, "\ncheckpoints 6, signed by ops@site\n") // three plays, two batches, the end
	inventory := filepath.Join(filepath.Dir(log), "../../inventory.yaml")
	code, out, _ = clitest.Certbook(t, "audit", "verify", log, "--copies", "-i", inventory, "--limit", "m1,m2")
	require.Zero(t, code)
	data, err := os.ReadFile(log)
	require.NoError(t, err)
	agrees := fmt.Sprintf(": agrees: %d lines\n", bytes.Count(data, []byte("\n")))
	require.Contains(t, out, "\nm1"+agrees+"m2"+agrees)
}
