//go:build unix

package system

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReplace(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	mode := func() fs.FileMode {
		info, err := os.Stat(file)
		require.NoError(t, err)
		return info.Mode().Perm()
	}
	require.NoError(t, Replace(file, []byte("one"), 0))
	require.Equal(t, fs.FileMode(0o600), mode())
	require.NoError(t, Replace(file, []byte("two"), 0o644))
	require.Equal(t, fs.FileMode(0o644), mode())
	require.NoError(t, os.Chmod(file, 0o640))
	require.NoError(t, Replace(file, []byte("three"), 0))
	require.Equal(t, fs.FileMode(0o640), mode())
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, "three", string(text))
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, left, 1, "a temporary file is left")
}

func TestLock(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	open := func() *os.File {
		f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
		require.NoError(t, err)
		t.Cleanup(func() { f.Close() })
		return f
	}
	locked := func() bool {
		is, err := Locked(open())
		require.NoError(t, err)
		return is
	}
	f := open()
	require.False(t, locked())
	require.NoError(t, Lock(f))
	require.True(t, locked())
	require.NoError(t, Unlock(f))
	require.False(t, locked())
}
