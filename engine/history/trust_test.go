//go:build full

package history

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestWriters trusts the user who ran sudo with a log, but not with what root does later without
// that user.
func TestWriters(t *testing.T) {
	hosttest.Needs(t, "root")
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	require.NoError(t, CheckWriters(file))
	require.NoError(t, os.Chown(file, 12345, 0))
	var untrusted *UntrustedError
	require.ErrorAs(t, checkLog(file), &untrusted)
	t.Setenv("SUDO_UID", "12345")
	require.NoError(t, checkLog(file))
	require.ErrorAs(t, CheckWriters(file), &untrusted)
	require.ErrorContains(t, untrusted, "other users can write to "+file+" (owner 12345, mode 0600)")

	for mode, trusted := range map[os.FileMode]bool{0o640: true, 0o660: false, 0o602: false} {
		require.NoError(t, os.Chown(file, 0, 12345))
		require.NoError(t, os.Chmod(file, mode))
		require.Equal(t, trusted, CheckWriters(file) == nil, "%o, for a group of others", mode)
	}
	require.NoError(t, os.Chown(file, 0, 0))
	require.NoError(t, os.Chmod(file, 0o660))
	require.NoError(t, CheckWriters(file), "root's group")
}

// TestWritersOnTheWay looks at all links on the way to a file, not only at the first and the last,
// and at who could create a file that does not exist yet.
func TestWritersOnTheWay(t *testing.T) {
	hosttest.Needs(t, "root")
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	for _, name := range []string{"own", "theirs", "shared"} {
		require.NoError(t, os.Mkdir(at(name), 0o755))
	}
	require.NoError(t, os.Chmod(at("shared"), 0o777|os.ModeSticky))
	require.NoError(t, os.Chown(at("theirs"), 12345, 0))
	require.NoError(t, os.WriteFile(at("own/file"), nil, 0o600))
	require.NoError(t, os.WriteFile(at("shared/file"), nil, 0o600))
	for link, target := range map[string]string{
		"own/direct": "file", "own/up": "../own/direct", "own/far": at("theirs/link"), "theirs/link": at("own/file"),
		"own/loop": "loop", "shared/link": at("own/file"), "own/there": "../shared/link", "own/dir": at("theirs/dir"), "theirs/dir": at("own"),
	} {
		require.NoError(t, os.Symlink(target, at(link)))
	}
	require.NoError(t, os.Lchown(at("shared/link"), 12345, 0))
	var untrusted *UntrustedError
	for _, name := range []string{"own/direct", "own/up", "shared/file"} {
		require.NoError(t, CheckWriters(at(name)), name)
	}
	for _, name := range []string{"own/far", "own/there", "own/dir/file", "theirs/missing", "theirs/missing/file", "shared/missing", "shared/missing/file"} {
		require.ErrorAs(t, CheckWriters(at(name)), &untrusted, name)
	}
	require.ErrorIs(t, CheckWriters(at("own/missing")), os.ErrNotExist, "nobody else can create it")
	require.ErrorIs(t, CheckWriters(at("own/loop")), syscall.ELOOP)
}
