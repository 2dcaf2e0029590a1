package restart

import (
	"os"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
)

// TestMoveToAnotherFileSystem has stand-ins: ln fails as it does between file systems, and sync notes which of the two
// names exist.
func TestMoveToAnotherFileSystem(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/from/old"), "manifest", 0o640)
	require.NoError(t, os.Mkdir(at("/to"), 0o700))
	nodetest.Program(t, at, "ln", "exit 1")
	nodetest.Program(t, at, "sync", `[ "$1" != --version ] || exec echo GNU; cd `+at("/")+` && echo "$2" $(ls from) $(ls to) >>flushed`)

	require.NoError(t, move(t.Context(), h, "/from/old", "/to/new"))
	require.Equal(t, "manifest", nodetest.Text(t, at("/to/new")))
	flushed := strings.ReplaceAll(nodetest.Text(t, at("/flushed")), at("/to"), "/to")
	require.Equal(t, "/to/.certbook.moving.new.certbook-new old\n/to/ old new\n/to/ new\n", flushed)
}

func TestMoveKeepsTheInode(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/old"), "manifest", 0o640)
	before, err := os.Stat(at("/old"))
	require.NoError(t, err)

	require.NoError(t, move(t.Context(), h, "/old", "/new"))
	after, err := os.Stat(at("/new"))
	require.NoError(t, err)
	require.True(t, os.SameFile(before, after))
	require.NoFileExists(t, at("/old"))
	require.NoFileExists(t, at("/.certbook.moving.new.certbook-new"))
}
