//go:build full && unix

package system

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestReplaceKeepsTheOwner needs root, who may replace files of others.
func TestReplaceKeepsTheOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	require.NoError(t, os.Chown(file, 4711, 4712))
	require.NoError(t, Replace(file, []byte("new"), 0))
	info, err := os.Stat(file)
	require.NoError(t, err)
	user, group, _ := Owner(info)
	require.Equal(t, []int{4711, 4712}, []int{user, group})
}
