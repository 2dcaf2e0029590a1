package host

import (
	"context"
	"os"
	"path"

	"certbook/engine"
)

// A host with its own root directory is not a chroot: an absolute symbolic link in it
// would lead to that path on this machine. Links are therefore resolved here, so that
// they stay below the root, as they would for the processes of the machine that the
// directory represents. Links in the directories of a path are left to the kernel.

const maxLinks = 16

// resolveLink returns the target of the symbolic link p, or p if it is not a link, both
// as paths of the machine.
func (h *Host) resolveLink(p string) string {
	if h.root == "" {
		return p
	}
	start := p
	for range maxLinks {
		target, err := os.Readlink(h.Path(p))
		if err != nil {
			return p // The path is no link, or is missing, which the caller reports.
		}
		if path.IsAbs(target) {
			p = path.Clean(target)
		} else {
			p = path.Join(path.Dir(p), target)
		}
	}
	return start // The links form a cycle.
}

// resolve returns the path on this machine of the content of p.
func (h *Host) resolve(p string) string { return h.Path(h.resolveLink(p)) }

// resolveFiles reads files that are symbolic links again, from the targets of the links
// below the root.
func (h *Host) resolveFiles(ctx context.Context, files []engine.File) ([]engine.File, error) {
	for i, f := range files {
		target := h.resolveLink(f.Path)
		wasReadFromTarget := target == f.Target && f.Err == ""
		if target == f.Path || wasReadFromTarget {
			continue
		}
		if _, err := os.Lstat(h.Path(target)); err != nil {
			files[i] = engine.File{Path: f.Path, Err: reasons["l"]}
			continue
		}
		read, err := h.ReadFiles(ctx, quotePattern(target))
		if err != nil {
			return nil, err
		}
		if len(read) == 1 {
			read[0].Path, read[0].Target = f.Path, target
			files[i] = read[0]
		}
	}
	return files, nil
}

// quotePattern returns a pattern that only matches the path p.
func quotePattern(p string) string {
	var b []byte
	for i := range len(p) {
		switch p[i] {
		case '*', '?', '[', ']', '\\':
			b = append(b, '\\')
		}
		b = append(b, p[i])
	}
	return string(b)
}
