// Package hosttest provides hosts for tests: Fake is a host in memory, Run is the
// conformance suite for implementations of engine.Machine, and SSHD starts a real OpenSSH
// server on the loopback interface.
package hosttest

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"sync"
	"time"

	"certbook/engine"
)

var _ engine.Machine = (*Fake)(nil)

// FakeFile is a file of a Fake, including its secrets.
type FakeFile struct {
	Data    []byte
	Mode    fs.FileMode // permission bits; 0 means 0600
	UID     int
	GID     int
	ModTime time.Time // zero for the fake's current time
	Link    string    // target of a symbolic link; the other fields are then ignored

	changed time.Time // when it was put there
}

// Call records a call of a method that runs a command, or reads or changes a file.
type Call struct {
	Method  string // "Exec", "Query", "WriteFile", "Install", "Remove", "ReadSecret"
	Command engine.Command
	Path    string // the file that was written, removed or read
	Src     string // of Install
	Data    []byte // of WriteFile
	Options engine.FileOptions
}

// Handler handles a command, and may change the fake. An Output whose Code is not 0
// becomes an *engine.ExitError, as on a real host.
type Handler func(ctx context.Context, c engine.Command) (engine.Output, error)

// Fake is a host in memory, for tests of actions. It has files with owner and mode, a
// clock that only moves when it is set, commands and servers that the test defines,
// injected errors, and a record of all calls. It supports simple forms of true, false,
// cat, echo, printf, env, sleep, mkdir, ln, chmod, chown, touch, rm and id. Its user is
// root.
type Fake struct {
	mu       sync.Mutex
	now      time.Time
	files    map[string]FakeFile
	dirs     map[string]bool
	owners   map[string]int // of directories that do not belong to root
	handlers []handler
	chains   map[served]func() ([][]byte, error)
	answers  map[string]func() (engine.Response, error)
	calls    []Call
	fail     map[string][]failure
	closed   bool
	held     *fakeHeld // the current lock, nil for none
}

// served is an address and the requested server name; "" for any.
type served struct{ address, name string }

type handler struct {
	match func(engine.Command) bool
	run   Handler
}

type failure struct {
	after int // number of calls that still succeed
	err   error
}

// NewFake returns a host without files. Its clock is 2026-01-02 03:04:05 UTC.
func NewFake() *Fake {
	return &Fake{
		now:     time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC),
		files:   map[string]FakeFile{},
		dirs:    map[string]bool{"/": true},
		owners:  map[string]int{},
		chains:  map[served]func() ([][]byte, error){},
		answers: map[string]func() (engine.Response, error){},
		fail:    map[string][]failure{},
	}
}

// Put writes a file with mode 0600, owned by root, with the current time.
func (f *Fake) Put(path string, data []byte) { f.PutFile(path, FakeFile{Data: data}) }

// PutFile writes a file, or a symbolic link if Link is set, and creates its parent
// directories.
func (f *Fake) PutFile(name string, file FakeFile) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if file.Mode == 0 {
		file.Mode = 0o600
	}
	if file.ModTime.IsZero() {
		file.ModTime = f.now
	}
	file.changed = f.now
	file.Data = append([]byte{}, file.Data...)
	name = path.Clean(name)
	f.mkdir(path.Dir(name))
	f.files[name] = file
}

func (f *Fake) mkdir(dir string) {
	for ; !f.dirs[dir]; dir = path.Dir(dir) {
		f.dirs[dir] = true
	}
}

// Mkdir creates a directory and its parents.
func (f *Fake) Mkdir(dir string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mkdir(path.Clean(dir))
}

// Delete removes a file, or a directory with its content.
func (f *Fake) Delete(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	below := func(p string) bool { return p == name || len(p) > len(name) && p[:len(name)+1] == name+"/" }
	maps.DeleteFunc(f.files, func(p string, _ FakeFile) bool { return below(p) })
	maps.DeleteFunc(f.dirs, func(p string, _ bool) bool { return below(p) })
}

// File returns the file at path, including its secrets. It follows symbolic links.
func (f *Fake) File(path string) (FakeFile, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	real, ok := f.resolve(path)
	if !ok {
		return FakeFile{}, false
	}
	file, ok := f.files[real]
	return file, ok
}

// Files returns all files and links by path.
func (f *Fake) Files() map[string]FakeFile {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.files)
}

// SetNow sets the clock.
func (f *Fake) SetNow(t time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.now = t
}

// Advance moves the clock forward.
func (f *Fake) Advance(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.now = f.now.Add(d)
}

// Handle sets the handler for commands whose argv[0] is name. The last handler that
// matches is used.
func (f *Fake) Handle(name string, run Handler) {
	f.HandleFunc(func(c engine.Command) bool { return c.Argv[0] == name }, run)
}

// HandleFunc sets the handler for commands that match.
func (f *Fake) HandleFunc(match func(engine.Command) bool, run Handler) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.handlers = append(f.handlers, handler{match, run})
}

// Serve sets the certificate chain that Handshake returns for address: DER, leaf first.
func (f *Fake) Serve(address string, chain func() ([][]byte, error)) {
	f.ServeName(address, "", chain)
}

// ServeName is like Serve, but only for a server name. For other names, Handshake uses
// the chain of Serve.
func (f *Fake) ServeName(address, serverName string, chain func() ([][]byte, error)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.chains[served{address, serverName}] = chain
}

// Answer sets the response of Get for url.
func (f *Fake) Answer(url string, answer func() (engine.Response, error)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.answers[url] = answer
}

// Fail makes the nth call of a method from now on (1 is the next) return err. method is
// the name of a method of engine.Machine.
func (f *Fake) Fail(method string, nth int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fail[method] = append(f.fail[method], failure{nth - 1, err})
}

// Calls returns the recorded calls in order; if methods are given, only their calls.
func (f *Fake) Calls(methods ...string) []Call {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []Call
	for _, c := range f.calls {
		ok := len(methods) == 0
		for _, m := range methods {
			ok = ok || m == c.Method
		}
		if ok {
			out = append(out, c)
		}
	}
	return out
}

// Closed reports whether Close was called.
func (f *Fake) Closed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.closed
}

// enter records a call and returns the injected error, if any. The caller holds the
// lock.
func (f *Fake) enter(ctx context.Context, c Call) error {
	switch c.Method {
	case "Exec", "Query", "WriteFile", "Install", "Remove", "ReadSecret", "Dial":
		f.calls = append(f.calls, c)
	}
	var err error
	left := f.fail[c.Method][:0]
	for _, x := range f.fail[c.Method] {
		switch {
		case x.after == 0 && err == nil:
			err = x.err
		default:
			x.after--
			left = append(left, x)
		}
	}
	f.fail[c.Method] = left
	if err == nil {
		err = ctx.Err()
	}
	if err == nil && f.closed {
		err = fmt.Errorf("the host is closed")
	}
	return err
}

// resolve follows symbolic links in all parts of a path, like readlink -f: the last
// part may be missing, its directory must exist.
func (f *Fake) resolve(name string) (string, bool) {
	for range 40 {
		next, moved := f.follow(path.Clean(name))
		if !moved {
			return next, f.dirs[path.Dir(next)]
		}
		name = next
	}
	return "", false
}

// follow replaces the first symbolic link in a path by its target.
func (f *Fake) follow(name string) (string, bool) {
	for i := 1; i <= len(name); i++ {
		if i < len(name) && name[i] != '/' {
			continue
		}
		file, ok := f.files[name[:i]]
		if !ok || file.Link == "" {
			continue
		}
		to := file.Link
		if !path.IsAbs(to) {
			to = path.Join(path.Dir(name[:i]), to)
		}
		return path.Clean(to + name[i:]), true
	}
	return name, false
}
