package record

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"certbook/engine"
)

// Found is an entry as it is on a host.
type Found struct {
	Entry
	Path   string // without symbolic links in its directory
	Device string
	Inode  Inode
}

// Inode identifies a file within its file system. The number of the device is no part of it, as that can change at a reboot.
type Inode struct {
	Number string
	Links  int // how many names a regular file has
}

// HasHardLinks reports whether the file has more than one name.
func (i Inode) HasHardLinks() bool { return i.Links > 1 }

// Read returns the entry at each path. It follows none of these paths if it is a symbolic link, not even on the way to
// another one.
func Read(ctx context.Context, p engine.Probe, paths ...string) (map[string]Found, error) {
	found := map[string]Found{}
	paths = slices.Compact(slices.Sorted(slices.Values(paths)))
	err := inBatches(paths, 1, func(batch []string) error {
		dirs, entries, err := describe(ctx, p, engine.Script("compute the hashes of files", entriesScript, p.Path("/")), len(batch), batch)
		for i, dir := range dirs {
			entry := entries[strings.TrimPrefix(batch[i], "/")]
			entry.Path = path.Join("/", dir, path.Base(batch[i]))
			found[batch[i]] = entry
		}
		return err
	})
	for _, name := range paths { // A directory comes before what is in it.
		if parent, isRead := found[path.Dir(name)]; isRead && parent.Kind != Directory {
			found[name] = Found{Path: path.Join(parent.Path, path.Base(name))}
		}
	}
	return found, err
}

// Everywhere is the prefix of a name that [Tree] leaves out of all directories.
const Everywhere = "**/"

// Tree returns a directory and all below it, by relative path. The directory itself is ".", even if it is absent.
// leaveOut has relative paths, and names with the prefix [Everywhere].
func Tree(ctx context.Context, p engine.Probe, dir string, leaveOut []string) (map[string]Found, error) {
	args := []string{path.Clean(dir)}
	for _, name := range leaveOut {
		if base, isEverywhere := strings.CutPrefix(name, Everywhere); isEverywhere {
			args = append(args, "!", "-type", "d", "-name", base, "-o")
		} else {
			args = append(args, "-path", "./"+name, "-prune", "-o")
		}
	}
	dirs, entries, err := describe(ctx, p, engine.Script("list the directory", treeScript, p.Path("/")), 1, args)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	if len(entries) == 0 {
		entries["."] = Found{}
	}
	for name, entry := range entries {
		entry.Path = path.Join("/", dirs[0], name)
		entries[name] = entry
	}
	return entries, nil
}

// describe runs a script that prints count real directories, and then describes entries.
func describe(ctx context.Context, p engine.Probe, script engine.Command, count int, args []string) (dirs []string, _ map[string]Found, _ error) {
	script.Argv = append(script.Argv, args...)
	out, err := p.Query(ctx, script)
	if err != nil {
		return nil, nil, err
	}
	fields := strings.SplitN(string(out.Stdout), "\x00", count+1)
	if len(fields) <= count {
		return nil, nil, fmt.Errorf("unexpected output: %.200q", out.Stdout)
	}
	entries, err := parseEntries(fields[count])
	return fields[:count], entries, err
}

// unescape decodes a name in a line of sha256sum that starts with a backslash.
var unescape = strings.NewReplacer(`\\`, `\`, `\n`, "\n", `\r`, "\r")

// parseEntries parses the output of the function in describe.sh.
func parseEntries(text string) (map[string]Found, error) {
	entries := map[string]Found{}
	fields := strings.Split(text, "\x00")
	for ; len(fields) > 1; fields = fields[2:] {
		words := strings.SplitN(fields[0], " ", 6)
		if len(words) != 6 || len(fields) == 2 {
			return nil, fmt.Errorf("unexpected output: %.200q", fields[0])
		}
		entry := Found{Entry: Entry{Kind: Kind(words[0]), Mode: words[1], Owner: words[2], Content: words[5]}}
		entry.Device, entry.Inode.Number, _ = strings.Cut(words[4], ":")
		if entry.Kind == File {
			entry.Content = Unreadable
			entry.Inode.Links, _ = strconv.Atoi(words[3]) // Anything else is no count.
		}
		entries[strings.TrimPrefix(fields[1], "./")] = entry
	}
	for line := range strings.Lines(fields[0]) {
		line, isEscaped := strings.CutPrefix(strings.TrimSuffix(line, "\n"), `\`)
		if isEscaped {
			line = unescape.Replace(line)
		}
		hash, name, _ := strings.Cut(line, "  ./")
		if entry := entries[name]; entry.Kind == File && len(hash) == 64 {
			entry.Content = hash
			entries[name] = entry
		}
	}
	addAttributes(entries, fields[0])
	return entries, nil
}

// Pattern returns the pattern for engine.Probe.ReadFiles that matches only this path.
func Pattern(name string) string { return quoteWildcards.Replace(name) }

// quoteWildcards uses brackets, because a shell keeps the backslashes of a word that has no other wildcard.
var quoteWildcards = strings.NewReplacer(`\`, `[\\]`, "*", "[*]", "?", "[?]", "[", "[[]")

// ReadFiles is engine.Probe.ReadFiles for any number of paths, which are no patterns. It skips those with a newline.
func ReadFiles(ctx context.Context, p engine.Probe, paths []string) (map[string]engine.File, error) {
	var patterns []string
	for _, name := range paths {
		if !strings.Contains(name, "\n") {
			patterns = append(patterns, Pattern(name))
		}
	}
	found := map[string]engine.File{}
	err := inBatches(patterns, 1, func(batch []string) error {
		files, err := p.ReadFiles(ctx, batch...)
		for _, f := range files {
			found[f.Path] = f
		}
		return err
	})
	return found, err
}

// PublicKeys is engine.Probe.PublicKeys for any number of paths. It skips those with a newline.
func PublicKeys(ctx context.Context, p engine.Probe, paths []string) (map[string][]byte, error) {
	paths = slices.DeleteFunc(slices.Clone(paths), func(name string) bool { return strings.Contains(name, "\n") })
	keys := map[string][]byte{}
	err := inBatches(paths, 1, func(batch []string) error {
		found, err := p.PublicKeys(ctx, batch...)
		maps.Copy(keys, found)
		return err
	})
	return keys, err
}
