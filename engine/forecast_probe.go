package engine

import (
	"cmp"
	"context"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"certbook/engine/internal/forecast"
	"certbook/engine/internal/recall"
)

// planProbe is the host as a forecast sees it, in a plan or a foresight. It marks the files that earlier steps would
// write as pending, asks each question once, and waits only once for a server that does not answer.
type planProbe struct {
	Probe
	silent  *recall.SilentServers
	now     func() time.Time
	pending map[string]forecast.File // by path
	origin  *planProbe               // for a probe of a user: the one that it was made from
	memory  *recall.Memory           // nil for a probe of a user

	mu   sync.Mutex
	read []string // the steps whose pending files were read
}

// ReadFiles implements Probe.
func (f *planProbe) ReadFiles(ctx context.Context, patterns ...string) ([]File, error) {
	key := "files\x00" + strings.Join(patterns, "\x00")
	files, err := recall.Answer(f.memory, key, func() ([]File, error) { return f.Probe.ReadFiles(ctx, patterns...) })
	files = slices.Clone(files)
	// A file that an earlier step would create is already there, but it is empty.
	for _, name := range slices.Sorted(maps.Keys(f.pending)) {
		matches := func(pattern string) bool {
			ok, _ := path.Match(strings.ReplaceAll(pattern, "//", "/"), name)
			return ok
		}
		exists := slices.ContainsFunc(files, func(f File) bool { return path.Clean(f.Path) == name })
		if err == nil && !exists && slices.ContainsFunc(patterns, matches) {
			files = append(files, File{Path: name, Data: []byte{}})
		}
	}
	for i := range files {
		written, ok := f.pending[path.Clean(files[i].Path)]
		if !ok {
			written, ok = f.pending[files[i].Target]
		}
		if ok {
			files[i].Pending = true
			f.note(written.Step)
		}
		if written.IsDirectory {
			files[i].Mode, files[i].Data, files[i].Err = fs.ModeDir, nil, "is a directory" // A host has the same error.
		}
	}
	return files, err
}

// LookAs implements Probe.
func (f *planProbe) LookAs(user string) Probe {
	return &planProbe{Probe: f.Probe.LookAs(user), silent: f.silent, now: f.now, pending: f.pending, origin: cmp.Or(f.origin, f)}
}

// Query implements Probe. A command whose arguments include a pending file, a directory
// above it or a path below it counts as reading that file.
func (f *planProbe) Query(ctx context.Context, c Command) (Output, error) {
	for _, file := range slices.Sorted(maps.Keys(f.pending)) {
		if slices.ContainsFunc(c.Argv, func(arg string) bool { return forecast.Related(arg, f.Path(file)) }) {
			f.note(f.pending[file].Step)
		}
	}
	ask := func() (Output, error) {
		return recall.Request(f.silent, f.now, c.Server, func() (Output, error) { return f.Probe.Query(ctx, c) })
	}
	if len(c.Stdin) > 0 || c.Stdout != "" {
		return ask()
	}
	key := strings.Join(slices.Concat([]string{"query"}, c.Env, []string{""}, c.Argv), "\x00")
	return recall.Answer(f.memory, key, ask)
}

// Handshake implements Probe.
func (f *planProbe) Handshake(ctx context.Context, address, serverName string) ([][]byte, error) {
	return recall.AnswerOrError(ctx, f.memory, "handshake\x00"+address+"\x00"+serverName, func() ([][]byte, error) {
		return recall.Request(f.silent, f.now, address, func() ([][]byte, error) { return f.Probe.Handshake(ctx, address, serverName) })
	})
}

// Get implements Probe.
func (f *planProbe) Get(ctx context.Context, url string) (Response, error) {
	return recall.Request(f.silent, f.now, url, func() (Response, error) { return f.Probe.Get(ctx, url) })
}

// note records that Check has read a file that an earlier step would write.
func (f *planProbe) note(step string) {
	f = cmp.Or(f.origin, f)
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Contains(f.read, step) {
		f.read = append(f.read, step)
	}
}

func (f *planProbe) steps() string { return strings.Join(f.read, ", ") }
