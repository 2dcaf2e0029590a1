//go:build full

package rollbacks

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// entry is a file, a link or a directory. The zero value is a missing one.
type entry struct {
	Exists     bool
	Mode       fs.FileMode
	UID, GID   uint32
	Content    string // or the target of a link
	Attributes string // all extended attributes, which include the ACLs
}

func (e entry) isFile() bool { return e.Exists && e.Mode.IsRegular() }

// snapshot has the entries of some directories, by their paths below the root of a scene.
type snapshot struct {
	entries map[string]entry
	inodes  map[string]uint64
}

func takeSnapshot(t *testing.T, root string, dirs ...string) snapshot {
	t.Helper()
	s := snapshot{entries: map[string]entry{}, inodes: map[string]uint64{}}
	add := func(name string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		stat := info.Sys().(*syscall.Stat_t)
		e := entry{Exists: true, Mode: info.Mode(), UID: stat.Uid, GID: stat.Gid}
		if info.Mode()&fs.ModeSymlink == 0 {
			e.Attributes = attributesOf(t, name)
		}
		if info.Mode().IsRegular() {
			var data []byte
			data, err = os.ReadFile(name)
			e.Content = string(data)
		} else if info.Mode()&fs.ModeSymlink != 0 {
			e.Content, err = os.Readlink(name)
		}
		name = strings.TrimPrefix(name, root)
		s.entries[name], s.inodes[name] = e, stat.Ino
		return err
	}
	for _, dir := range dirs {
		require.NoError(t, filepath.Walk(root+dir, add))
	}
	return s
}

func attributesOf(t *testing.T, name string) string {
	t.Helper()
	buffer := make([]byte, 4096)
	size, err := syscall.Listxattr(name, buffer)
	require.NoError(t, err)
	var all []string
	for key := range strings.FieldsFuncSeq(string(buffer[:size]), func(r rune) bool { return r == 0 }) {
		size, err := syscall.Getxattr(name, key, buffer)
		require.NoError(t, err)
		all = append(all, fmt.Sprintf("%s=%x", key, buffer[:size]))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// differing returns the paths at which two snapshots differ.
func differing(a, b map[string]entry) []string {
	all := maps.Clone(a)
	maps.Copy(all, b)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return a[name] == b[name] })
}

// hasContent reports whether any file or link has the content of an entry.
func (s snapshot) hasContent(wanted entry) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.entries)), func(e entry) bool { return e.Content == wanted.Content })
}
