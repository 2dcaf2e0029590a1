package engine

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
)

// A rollback has more time than the steps that it reverts, because nothing can repair
// what it leaves.
const (
	rollbackTimeout = 10 * time.Minute
	followAttempts  = 3
	followPause     = 5 * time.Second
)

// readOnly hides everything of a host except its Probe, so that a type assertion to
// Host fails.
type readOnly struct{ Probe }

// LookAs implements Probe.
func (r readOnly) LookAs(user string) Probe { return readOnly{r.Probe.LookAs(user)} }

// recorder is a host that logs its commands and writes as events.
type recorder struct {
	Host
	s       *stepRun
	locking bool // what it does is not a change, see RunLocker
}

func (r *recorder) command(c Command, run func(Command) (Output, error)) (Output, error) {
	started := r.s.Now()
	c.Mask = slices.Concat(c.Mask, r.s.secrets.masks())
	out, err := run(c)
	e := Event{Kind: CommandRun, Argv: c.Line(), Code: out.Code, Attempt: r.s.attempt, Millis: r.s.Now().Sub(started).Milliseconds()}
	if err = maskError(err, c.Mask); err != nil {
		e.Error = err.Error()
	}
	r.s.event(e)
	return out, err
}

// maskError removes secrets from an error, which will be part of an event.
func maskError(err error, secrets []string) error {
	if err == nil || mask(err.Error(), secrets) == err.Error() {
		return err
	}
	if exit, ok := errors.AsType[*ExitError](err); ok {
		return &ExitError{Command: mask(exit.Command, secrets), Code: exit.Code, Stderr: mask(exit.Stderr, secrets), NotStarted: exit.NotStarted}
	}
	return errors.New(mask(err.Error(), secrets))
}

// Query implements Probe.
func (r *recorder) Query(ctx context.Context, c Command) (Output, error) {
	return r.command(c, func(c Command) (Output, error) { return r.Host.Query(ctx, c) })
}

// Exec implements Host.
func (r *recorder) Exec(ctx context.Context, c Command) (Output, error) {
	if err := r.checkLock(ctx); err != nil {
		return Output{Code: -1}, err
	}
	return r.command(c, func(c Command) (Output, error) { return r.Host.Exec(ctx, c) })
}

// WriteFile implements Host.
func (r *recorder) WriteFile(ctx context.Context, file string, data []byte, opt FileOptions) error {
	if err := r.checkLock(ctx); err != nil {
		return err
	}
	return r.recordWrite(ctx, opt, r.Host.WriteFile(ctx, file, data, opt), file)
}

// Upload implements Host.
func (r *recorder) Upload(ctx context.Context, file string, data Data, opt FileOptions) error {
	if err := r.checkLock(ctx); err != nil {
		return err
	}
	return r.recordWrite(ctx, opt, r.Host.Upload(ctx, file, data, opt), file)
}

// Install implements Host.
func (r *recorder) Install(ctx context.Context, src, dst string, opt FileOptions) error {
	if err := r.checkLock(ctx); err != nil {
		return err
	}
	return r.recordWrite(ctx, opt, r.Host.Install(ctx, src, dst, opt), dst)
}

// InstallAll implements Host.
func (r *recorder) InstallAll(ctx context.Context, files []Copy, opt FileOptions) error {
	if err := r.checkLock(ctx); err != nil {
		return err
	}
	var paths []string
	for _, f := range files {
		paths = append(paths, f.Dst)
	}
	return r.recordWrite(ctx, opt, r.Host.InstallAll(ctx, files, opt), paths...)
}

// Remove implements Host.
func (r *recorder) Remove(ctx context.Context, file, save string) error {
	if err := r.checkLock(ctx); err != nil {
		return err
	}
	return r.recordWrite(ctx, FileOptions{Save: save}, r.Host.Remove(ctx, file, save), file)
}

// ActAs implements Host.
func (r *recorder) ActAs(user string) Host {
	return &recorder{Host: r.Host.ActAs(user), s: r.s, locking: r.locking}
}

// LookAs implements Probe.
func (r *recorder) LookAs(user string) Probe { return r.ActAs(user) }

// recordWrite logs files that were written, with their hashes from the list beside the
// saved old versions. If that list cannot be read now, the event has no hashes, and a
// rollback uses the list on the host.
func (r *recorder) recordWrite(ctx context.Context, opt FileOptions, err error, paths ...string) error {
	var replaced []Replaced
	if opt.Save != "" && err == nil {
		if list, err := r.s.machine().conn.ReadFiles(ctx, path.Join(opt.Save, ReplacedList)); err == nil && len(list) == 1 {
			replaced = ParseReplaced(list[0].Data)
		}
	}
	for _, p := range paths {
		e := Event{Kind: FileWritten, Path: p, Attempt: r.s.attempt}
		for _, f := range replaced { // the last entry counts
			if f.Path == path.Clean(p) {
				e.Before, e.After = f.Old, f.New
			}
		}
		if err != nil {
			e.Error = err.Error()
		}
		r.s.event(e)
	}
	return err
}

func mask(s string, secrets []string) string {
	longest := slices.SortedFunc(slices.Values(secrets), func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	for _, m := range longest {
		if m != "" {
			s = strings.ReplaceAll(s, m, "***")
		}
	}
	return s
}

// memory is what a plan knows about a host. As it changes nothing, it finds out everything
// once, and all of its steps see the same. nil remembers nothing.
type memory struct {
	mu    sync.Mutex
	known map[string]any
}

type memoryKey struct{}

// Recall returns the result of find, or what it has returned before for the same host and key.
// The latter happens only in a plan, and only until a step would change something. The result
// is shared and must not be changed. ctx comes from the engine.
func Recall[T any](ctx context.Context, key string, find func() (T, error)) (T, error) {
	m, _ := ctx.Value(memoryKey{}).(*memory)
	return recall(m, key, find)
}

// Recalls reports whether Recall remembers, and requests of a later step cost nothing if they
// were made before.
func Recalls(ctx context.Context) bool { return ctx.Value(memoryKey{}) != nil }

func recall[T any](m *memory, key string, find func() (T, error)) (T, error) {
	if m == nil {
		return find()
	}
	m.mu.Lock()
	old, ok := m.known[key]
	m.mu.Unlock()
	if ok {
		return old.(T), nil
	}
	found, err := find()
	if err == nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.known == nil {
			m.known = map[string]any{}
		}
		m.known[key] = found
	}
	return found, err
}

// recallError is recall that also remembers errors, which may take long, unless ctx has ended.
func recallError[T any](ctx context.Context, m *memory, key string, find func() (T, error)) (T, error) {
	type answer struct {
		found T
		err   error
	}
	a, _ := recall(m, key, func() (answer, error) {
		found, err := find()
		return answer{found, err}, ctx.Err() // if ctx has ended, the answer is not remembered
	})
	return a.found, a.err
}

// planProbe is the Probe of a plan: it marks files that earlier steps would write as
// pending, and waits only once for a server that does not answer.
type planProbe struct {
	Probe
	silent  *silentServers
	now     func() time.Time
	pending map[string]string // path to step
	origin  *planProbe        // for a probe of a user: the one that it was made from
	memory  *memory           // nil for a probe of a user

	mu   sync.Mutex
	read []string // the steps whose pending files were read
}

// ReadFiles implements Probe.
func (f *planProbe) ReadFiles(ctx context.Context, patterns ...string) ([]File, error) {
	files, err := recall(f.memory, "files\x00"+strings.Join(patterns, "\x00"), func() ([]File, error) { return f.Probe.ReadFiles(ctx, patterns...) })
	files = slices.Clone(files)
	for _, name := range slices.Sorted(maps.Keys(f.pending)) { // one that would be created is there, but still empty
		matches := func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok }
		if err == nil && !slices.ContainsFunc(files, func(f File) bool { return f.Path == name }) && slices.ContainsFunc(patterns, matches) {
			files = append(files, File{Path: name, Data: []byte{}})
		}
	}
	for i := range files {
		step, ok := f.pending[files[i].Path]
		if !ok {
			step, ok = f.pending[files[i].Target]
		}
		if ok {
			files[i].Pending = true
			f.note(step)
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
		if slices.ContainsFunc(c.Argv, func(arg string) bool { return related(arg, f.Path(file)) }) {
			f.note(f.pending[file])
		}
	}
	ask := func() (Output, error) {
		return askOnce(f, c.Server, func() (Output, error) { return f.Probe.Query(ctx, c) })
	}
	if len(c.Stdin) > 0 || c.Stdout != "" {
		return ask()
	}
	key := strings.Join(slices.Concat([]string{"query"}, c.Env, []string{""}, c.Argv), "\x00")
	return recall(f.memory, key, ask)
}

// Handshake implements Probe.
func (f *planProbe) Handshake(ctx context.Context, address, serverName string) ([][]byte, error) {
	return recallError(ctx, f.memory, "handshake\x00"+address+"\x00"+serverName, func() ([][]byte, error) {
		return askOnce(f, address, func() ([][]byte, error) { return f.Probe.Handshake(ctx, address, serverName) })
	})
}

// Get implements Probe.
func (f *planProbe) Get(ctx context.Context, url string) (Response, error) {
	return askOnce(f, url, func() (Response, error) { return f.Probe.Get(ctx, url) })
}

// related reports whether two paths are the same or one is below the other.
func related(a, b string) bool {
	if !path.IsAbs(a) || path.Clean(a) == "/" {
		return false
	}
	a, b = path.Clean(a)+"/", path.Clean(b)+"/"
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

func (f *planProbe) note(step string) {
	f = cmp.Or(f.origin, f)
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Contains(f.read, step) {
		f.read = append(f.read, step)
	}
}

func (f *planProbe) steps() string { return strings.Join(f.read, ", ") }
