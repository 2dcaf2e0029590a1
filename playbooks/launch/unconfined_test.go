package launch

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWarningSaysThatARootDirectoryHasTheRealServices(t *testing.T) {
	copied, simulated := t.TempDir(), t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(simulated, ".sandbox"), 0o700))
	notices := func(root string) string {
		var printed strings.Builder
		o := Options{RunDir: filepath.Join(t.TempDir(), "runs"), Notices: &printed}
		o.Root = root
		job, err := New(o).Load(t.Context(), "classic")
		require.NoError(t, err)
		plan, err := job.Compile()
		require.NoError(t, err)
		job.warnOfRealServices(plan)
		return printed.String()
	}
	assert.Contains(t, notices(copied), copied+"; services, containers and commands are the real ones of this machine")
	assert.Empty(t, notices(simulated))
	assert.Empty(t, notices("/"))
}
