package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHugeSavedPlanNamesTheLimit(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "plan.json")
	require.NoError(t, os.WriteFile(file, []byte("{"), 0o600))
	require.NoError(t, os.Truncate(file, 64<<20+1))
	for _, args := range [][]string{{"run", file, "--yes"}, {"run", "--expect", file, "--yes"}} {
		code, _, stderr := certbook(t, args...)
		require.Equal(t, 2, code, stderr)
		require.Contains(t, stderr, "the limit for a saved plan is 64 MiB")
	}
}
