package engine

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
)

// memory caches what a plan has read from a host. A plan changes nothing, so it asks each question once, and all
// its steps get the same answer. A nil memory caches nothing.
type memory struct {
	mu    sync.Mutex
	known map[string]any
}

type memoryKey struct{}

// Recall returns the result of find, or what it has returned before for the same host and key.
// The latter happens in a plan until a step would change something, and with [Recalling]. The result
// is shared and must not be changed. ctx comes from the engine.
func Recall[T any](ctx context.Context, key string, find func() (T, error)) (T, error) {
	m, _ := ctx.Value(memoryKey{}).(*memory)
	return recall(m, key, find)
}

// Recalls reports whether Recall remembers, and requests of a later step cost nothing if they
// were made before.
func Recalls(ctx context.Context) bool { return ctx.Value(memoryKey{}) != nil }

// Recalling returns a context in which Recall remembers, also in a run. It is for one Check that takes a single look at
// a host: that must not wait for a change, and must not keep the context.
func Recalling(ctx context.Context) context.Context {
	if Recalls(ctx) {
		return ctx
	}
	return context.WithValue(ctx, memoryKey{}, &memory{})
}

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
	unresponsive *unresponsiveServers
	now          func() time.Time
	pending      map[string]string // path to step
	origin       *planProbe        // for a probe of a user: the one that it was made from
	memory       *memory           // nil for a probe of a user

	mu   sync.Mutex
	read []string // the steps whose pending files were read
}

// ReadFiles implements Probe.
func (f *planProbe) ReadFiles(ctx context.Context, patterns ...string) ([]File, error) {
	key := "files\x00" + strings.Join(patterns, "\x00")
	files, err := recall(f.memory, key, func() ([]File, error) { return f.Probe.ReadFiles(ctx, patterns...) })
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
		step, ok := f.pending[path.Clean(files[i].Path)]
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
	return &planProbe{Probe: f.Probe.LookAs(user), unresponsive: f.unresponsive, now: f.now, pending: f.pending, origin: cmp.Or(f.origin, f)}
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
		return askUnlessUnresponsive(f, c.Server, func() (Output, error) { return f.Probe.Query(ctx, c) })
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
		return askUnlessUnresponsive(f, address, func() ([][]byte, error) { return f.Probe.Handshake(ctx, address, serverName) })
	})
}

// Get implements Probe.
func (f *planProbe) Get(ctx context.Context, url string) (Response, error) {
	return askUnlessUnresponsive(f, url, func() (Response, error) { return f.Probe.Get(ctx, url) })
}

// related reports whether two paths are the same or one is below the other.
func related(a, b string) bool {
	if !path.IsAbs(a) || path.Clean(a) == "/" {
		return false
	}
	a, b = path.Clean(a)+"/", path.Clean(b)+"/"
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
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

// unresponsiveServers are the servers that have not answered a host during a plan. A plan changes
// nothing, so it would only wait again: for minutes, if no API server answers.
type unresponsiveServers struct {
	mu   sync.Mutex
	errs map[string]error // by host:port
}

// noAnswerAfter is how long a failed request must have taken for its server to count as unresponsive. It is
// less than the shortest time limit of a request.
const noAnswerAfter = 4 * time.Second

// askUnlessUnresponsive sends a request to a server, given as URL or host:port, unless that is unresponsive. A
// request without a server is always sent.
func askUnlessUnresponsive[T any](f *planProbe, server string, request func() (T, error)) (T, error) {
	if u, err := url.Parse(server); err == nil && u.Host != "" {
		server = u.Host
	}
	s := f.unresponsive
	s.mu.Lock()
	known := s.errs[server]
	s.mu.Unlock()
	if known != nil {
		var none T
		return none, known
	}
	started := f.now()
	answer, err := request()
	if err != nil && server != "" && f.now().Sub(started) >= noAnswerAfter {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.errs == nil {
			s.errs = map[string]error{}
		}
		s.errs[server] = err
	}
	return answer, err
}
