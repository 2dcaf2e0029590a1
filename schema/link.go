package schema

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// hiddenReason returns why error messages must not quote a document, or "". A document is
// hidden if other users may not read its file, and a link leads to that file from outside its
// directory. Otherwise, whoever writes the documents could add a link to a
// key or password on this machine, and see it in an error message, for example in the
// log of a CI job.
func hiddenReason(name string, info fs.FileInfo) string {
	othersMayRead := info.Mode().Perm()&0o004 != 0
	if othersMayRead {
		return ""
	}
	if now, err := os.Stat(name); err != nil || !os.SameFile(now, info) {
		return name + " was replaced while it was read"
	}
	for path := filepath.Clean(name); path != filepath.Dir(path); path = filepath.Dir(path) {
		if at, err := os.Lstat(path); err != nil || at.Mode()&fs.ModeSymlink == 0 {
			continue
		}
		if target := resolved(path); !isBelow(resolved(filepath.Dir(path)), target) {
			return fmt.Sprintf("the link %s points to %s, which other users may not read", path, target)
		}
	}
	return ""
}

// resolved returns a path without symbolic links, or "" if the file does not exist.
func resolved(path string) string {
	path, err := filepath.Abs(path)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	if err != nil {
		return ""
	}
	return path
}

func isBelow(dir, path string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}
