package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"certbook/engine"
	"certbook/engine/script"
)

// To ask a distant host something takes two round trips in a new session, and starting
// sessions and sudo takes most of the host's CPU time. Dial therefore starts one session,
// with a shell that runs hello.sh and then the commands of SSHOptions.Expect. Their output is
// kept until somebody asks for it. At the same time, it connects to the servers that Expect
// asks for their certificates.
//
// If that shell does not start, Dial takes one step after the other and finds out why.

// notes is a transport that only notes which programs it should run, and which servers it should
// connect to.
type notes struct {
	mu      sync.Mutex
	list    []process
	servers []server
}

// server is a TLS server: host:port, and the name that the client asks for.
type server struct{ address, name string }

var errNoted = errors.New("not asked yet")

func (n *notes) run(_ context.Context, p process) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.list = append(n.list, p)
	return -1, errNoted
}

func (n *notes) connect(s server) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.servers = append(n.servers, s)
	return errNoted
}

func (n *notes) dial(context.Context, string) (net.Conn, error) { return nil, errNoted }
func (n *notes) close() error                                   { return nil }

// ahead is a command that runs before somebody asks for it.
type ahead struct {
	*job
	argv, env      []string
	shell          *shell
	stdout, stderr *limitedBuffer
	done           chan struct{} // closed when it has ended, or is given up
	code           int
	ok             bool // whether code and output are complete
}

// handshake is a TLS handshake that is made before somebody asks for it.
type handshake struct {
	done  chan struct{} // closed when it has ended
	chain [][]byte
	err   error
}

// handshakes starts handshakes with servers, which end with the connection. If the machine does
// not forward connections, they fail, and are made in another way when somebody asks for them.
func (h *Host) handshakes(forward dialFunc, list []server) {
	ctx, cancel := context.WithCancel(context.Background())
	h.mu.Lock()
	defer h.mu.Unlock()
	h.served, h.endHandshakes = map[server]*handshake{}, cancel
	for _, s := range list {
		a := &handshake{done: make(chan struct{})}
		h.served[s] = a
		h.shells.tasks.Go(func() {
			defer close(a.done)
			a.chain, a.err = handshakeWith(ctx, forward, s, fastCurves())
		})
	}
}

// variables are arguments, such as scripts, that several commands can share. A shell gets each only
// once, as a variable.
type variables struct {
	names map[string]string // by value
	set   strings.Builder   // a line of shell that sets them
}

// scriptWords returns the words with which shell.sh runs a script, or argv if it is another program.
func scriptWords(argv []string) []string {
	if len(argv) > 3 && slices.Equal(argv[:2], []string{"sh", "-c"}) {
		return slices.Concat([]string{"script", argv[2]}, argv[4:]) // argv[3] is only a name
	}
	return argv
}

// line returns a command line for shell.sh that runs argv with additional variables, each NAME=value.
func (v *variables) line(argv, env []string) string {
	var words []string
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=") // checkCommand has checked the name.
		words = append(words, name+"="+script.Quote(value))
	}
	if len(env) == 0 { // Before the call of a function, some shells would keep the variables for later commands.
		argv = scriptWords(argv)
	}
	for _, a := range argv {
		if len(a) < 200 {
			words = append(words, script.Quote(a))
			continue
		}
		if v.names[a] == "" {
			v.names[a] = fmt.Sprintf("text%d", len(v.names))
			v.set.WriteString(v.names[a] + "=" + script.Quote(a) + " ")
		}
		words = append(words, `"$`+v.names[a]+`"`)
	}
	return strings.Join(words, " ")
}

// start starts the first shell of a connection, and what expect asks for. If the shell
// does not start, or not as root although that is needed, why is the last line that the host
// has printed.
func (h *Host) start(ctx context.Context, expect func(p engine.Probe, ip string), needsRoot bool) (why string, ok bool) {
	s, run := h.newShell()
	h.shells.add(s)
	out, stderr := &limitedBuffer{limit: 4 << 10}, &limitedBuffer{limit: 4 << 10}
	first := s.expect("", out, stderr) // hello.sh prints before it
	shared := variables{names: map[string]string{}}
	var args []string
	var list []*ahead
	noted := &notes{}
	if expect != nil {
		expect(&Host{name: h.name, user: h.user, timeout: h.timeout, t: noted, direct: true, clock: time.Now}, h.ip)
		for _, p := range noted.list {
			buffer := func(w io.Writer) *limitedBuffer {
				return &limitedBuffer{host: h.t, limit: w.(*limitedBuffer).limit, full: func(error) { s.stop() }}
			}
			a := &ahead{argv: p.argv, env: p.env, shell: s, stdout: buffer(p.stdout), stderr: buffer(p.stderr), done: make(chan struct{})}
			a.job = s.expect(shared.line(p.argv, p.env), a.stdout, a.stderr)
			list, args = append(list, a), append(args, a.mark, a.line)
		}
	}
	run(append([]string{first.mark, shared.set.String()}, args...)...)
	if r, ok := h.t.(*remote); ok && h.served == nil {
		h.handshakes(r.forward, noted.servers)
	}
	code, _, ok := s.await(ctx, first, nil)
	text, _ := out.close()
	reason, _ := stderr.close()
	var hello greeting
	if ok = ok && code == 0; ok {
		hello, ok = parseGreeting(string(text))
	}
	if !ok || needsRoot && !hello.root {
		s.stop()
		<-s.ended
		h.shells.reset()
		printed := strings.TrimSpace(string(reason))
		return printed[strings.LastIndexByte(printed, '\n')+1:], false
	}
	if len(list) == 0 {
		h.shells.release(s)
		return "", true
	}
	began := time.Now()
	h.clock = func() time.Time { return hello.now.Add(time.Since(began)) }
	h.ahead = slices.Clone(list)
	h.shells.tasks.Go(func() {
		for i, a := range list {
			a.code, _, a.ok = s.await(context.Background(), a.job, nil)
			if i == len(list)-1 && a.ok { // who gets the last answer can use the shell
				h.shells.release(s)
			}
			close(a.done)
		}
	})
	return "", true
}

// chain returns the result of a handshake that was made ahead. ok is false if there is none, or
// if another attempt may succeed.
func (h *Host) chain(ctx context.Context, s server) (chain [][]byte, err error, ok bool) {
	h.mu.Lock()
	a := h.served[s]
	delete(h.served, s)
	h.mu.Unlock()
	if a == nil {
		return nil, nil, false
	}
	select {
	case <-a.done:
	case <-ctx.Done():
		return nil, handshakeError(s.address, context.Cause(ctx)), true
	}
	refused, _ := errors.AsType[*ssh.OpenChannelError](a.err)
	return a.chain, a.err, a.err == nil || refused != nil && refused.Reason == ssh.ConnectionFailed
}

// answered returns the result of a command that has run ahead. ok is false if there is none.
func (h *Host) answered(ctx context.Context, argv, env []string) (out engine.Output, err error, ok bool) {
	h.mu.Lock()
	i := slices.IndexFunc(h.ahead, func(a *ahead) bool { return slices.Equal(a.argv, argv) && slices.Equal(a.env, env) })
	if i < 0 {
		h.mu.Unlock()
		return out, nil, false
	}
	a := h.ahead[i]
	h.ahead = slices.Delete(h.ahead, i, i+1)
	h.mu.Unlock()
	select {
	case <-a.done:
	case <-ctx.Done():
		a.shell.stop()
		return engine.Output{Code: -1}, context.Cause(ctx), true
	}
	var tooMuch, tooLoud bool
	out.Code = a.code
	out.Stdout, tooMuch = a.stdout.close()
	out.Stderr, tooLoud = a.stderr.close()
	isMissing := a.code == 127 // The command runs again in wrap.sh, which says where the program was looked for.
	return out, nil, a.ok && !tooMuch && !tooLoud && !isMissing
}
