//go:build full

package counts

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCommit(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("GIT_CEILING_DIRECTORIES", filepath.Dir(dir))
	require.Equal(t, "unknown", Commit(t.Context(), dir))

	cmd := exec.CommandContext(t.Context(), "sh", "-ec", "git init -q; git -c user.name=test -c user.email=test@localhost commit -q --allow-empty -m First")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	clean := Commit(t.Context(), dir)
	require.True(t, Line{Commit: clean}.MayBePublished(), clean)

	require.NoError(t, os.WriteFile(filepath.Join(dir, "new.go"), nil, 0o600))
	require.Equal(t, clean+"-dirty", Commit(t.Context(), dir))
	require.False(t, Line{Commit: clean + "-dirty"}.MayBePublished())
}
