package kubeadm

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// This file lets kubeadm make the files of each kind of node, a [Tree], only once in a process. A later test gets a copy,
// in which Layout then signs the certificates again if Options.Remaining asks for that.

// kind is everything that decides what kubeadm writes into a tree.
type kind struct {
	options Options // It has none of the fields that are only used before or after kubeadm runs.
	shared  string  // These are the keys and CAs that the tree takes from another node.

	// ordinal counts the trees of this kind that the test already has. A test that asks for a second one wants
	// another cluster, with other keys.
	ordinal int
}

// entry is a directory, a file or a symbolic link of a tree.
type entry struct {
	name    string // This is a path of the node.
	mode    fs.FileMode
	content string // This is the text of a file, or the target of a link.
}

// original is what kubeadm has made for one kind. It has no entries until kubeadm has succeeded.
type original struct {
	sync.Mutex
	entries []entry
}

// request says that a test has asked for a kind of tree.
type request struct {
	test string
	kind kind
}

var made = struct {
	sync.Mutex
	originals map[kind]*original
	requests  []request
}{originals: map[kind]*original{}}

// fillOnce gives a tree the files that kubeadm writes. It copies them if kubeadm has made this kind before.
func (t Tree) fillOnce(tb testing.TB, opt Options) {
	tb.Helper()
	if opt.Validity != 0 { // These certificates count their lifetime from now, so an older copy would be wrong.
		t.phases(tb, opt)
		return
	}
	o := originalFor(tb.Name(), t.kindOf(tb, opt))
	o.Lock()
	defer o.Unlock()
	if o.entries == nil {
		t.phases(tb, opt)
		o.entries = t.entries(tb)
		return
	}
	for _, e := range o.entries {
		if err := e.create(t); err != nil {
			tb.Fatalf("copy tree: %v", err)
		}
	}
}

// kindOf returns the kind of a tree that has only its configuration and what it takes from another node.
func (t Tree) kindOf(tb testing.TB, opt Options) kind {
	tb.Helper()
	var shared strings.Builder
	if opt.Shared != nil {
		for _, e := range t.entries(tb) {
			shared.WriteString(e.content)
		}
	}
	opt.Dir, opt.Shared, opt.Remaining, opt.NoSuperAdmin = "", nil, 0, false
	return kind{options: opt, shared: shared.String()}
}

// originalFor returns an original that neither this test nor one of its parents has got before. All tests share the
// first original of a kind, all that ask twice share the second, and so on.
func originalFor(test string, wanted kind) *original {
	made.Lock()
	defer made.Unlock()
	numbered := wanted
	for _, r := range made.requests {
		isThisTestOrParent := strings.HasPrefix(test+"/", r.test+"/")
		if isThisTestOrParent && r.kind == wanted {
			numbered.ordinal++
		}
	}
	made.requests = append(made.requests, request{test, wanted})
	if made.originals[numbered] == nil {
		made.originals[numbered] = &original{}
	}
	return made.originals[numbered]
}

// entries returns all that a tree contains, each directory before its entries.
func (t Tree) entries(tb testing.TB) (list []entry) {
	tb.Helper()
	contents := t.Files(tb)
	err := filepath.WalkDir(t.Root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == t.Root {
			return err
		}
		info, err := d.Info()
		if err == nil {
			name := path[len(t.Root):]
			list = append(list, entry{name: name, mode: info.Mode(), content: contents[name]})
		}
		return err
	})
	if err != nil {
		tb.Fatalf("read tree: %v", err)
	}
	return list
}

// create makes the entry in a tree. A file that is there already gets the entry's content.
func (e entry) create(t Tree) error {
	switch {
	case e.mode.IsDir():
		return os.MkdirAll(t.Path(e.name), e.mode)
	case e.mode&fs.ModeSymlink != 0:
		return os.Symlink(e.content, t.Path(e.name))
	}
	return os.WriteFile(t.Path(e.name), []byte(e.content), e.mode)
}
