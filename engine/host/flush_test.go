package host_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestCommandIsFlushed has a stand-in for sync that notes its arguments.
func TestCommandIsFlushed(t *testing.T) {
	h, root := tampered(t, "sync", `[ "$1" != --version ] || exec echo GNU; echo "$*" >"$CERTBOOK_ROOT/flushed"`)
	note := filepath.Join(root, "flushed")
	flushed := func() string {
		text, err := os.ReadFile(note)
		require.NoError(t, err)
		require.NoError(t, os.Remove(note))
		return strings.ReplaceAll(string(text), root, "")
	}

	_, err := h.Exec(t.Context(), engine.Command{Argv: []string{"mkdir", "-p", h.Path("/a/b")}, Flush: []string{"/a/b"}})
	require.NoError(t, err)
	require.Equal(t, "-- / /a/ /a/b\n", flushed())

	_, err = h.Exec(t.Context(), engine.Command{Argv: []string{"cat"}, Stdin: []byte("x"), Stdout: "/a/file"})
	require.NoError(t, err)
	require.Equal(t, "-- /a/ /a/file\n", flushed())

	out, err := h.Exec(t.Context(), engine.Command{Argv: []string{"sh", "-c", "exit 7"}, Flush: []string{"/a"}})
	require.Error(t, err)
	require.Equal(t, 7, out.Code)
	require.NoFileExists(t, note)
}
