package host

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"certbook/engine"
	"certbook/engine/internal/secret"
	"certbook/schema"
	"certbook/schema/display"
)

var _ engine.Machine = (*Host)(nil)

// Host is a machine. Its methods may be called concurrently.
type Host struct {
	name    string
	user    string
	ip      string // its address, if it is known
	t       transport
	root    string   // prefix of every path; "" for "/"
	env     []string // environment of every command
	direct  bool     // the transport starts programs itself, without the wrapper
	sudo    *sudo    // nil: run as the login user
	actAs   string   // run programs with the rights of this user only; see userHost
	timeout time.Duration

	clock func() time.Time // the time there, if it is known; only while the host is not changed
	ahead []*ahead         // commands that run before somebody asks for them

	served        map[server]*handshake // handshakes that are made before somebody asks for them
	endHandshakes func()

	confinement confinement

	shells       shells
	mu           sync.Mutex
	lockSessions []*lockSession // closed with the connection
	preparedLock *lockSession   // for the next call of Lock
}

// Path implements engine.Probe.
func (h *Host) Path(p string) string {
	if h.root == "" {
		return p
	}
	return h.root + path.Join("/", p)
}

// stripRoot is the reverse of Path.
func (h *Host) stripRoot(p string) string {
	if h.root == "" {
		return p
	}
	if rest, ok := strings.CutPrefix(p, h.root); ok && strings.HasPrefix(rest, "/") {
		return rest
	}
	return p
}

// Close closes the connection. A lock that was not released remains as an abandoned
// lock.
func (h *Host) Close() error {
	h.mu.Lock()
	holders := h.lockSessions
	h.lockSessions = nil
	for _, a := range h.ahead {
		a.stdout.close()
		a.stderr.close()
	}
	if h.endHandshakes != nil {
		h.endHandshakes()
	}
	h.mu.Unlock()
	for _, k := range holders {
		k.stop()
	}
	h.shells.close()
	err := h.t.close()
	h.shells.tasks.Wait()
	for _, k := range holders {
		k.tasks.Wait()
	}
	return err
}

// Now implements engine.Probe.
func (h *Host) Now(ctx context.Context) (time.Time, error) {
	if h.clock != nil {
		return h.clock().UTC(), nil
	}
	out, err := h.Query(ctx, engine.Command{Argv: []string{"date", "-u", "+%s.%N"}})
	if err != nil {
		return time.Time{}, fmt.Errorf("clock: %w", err)
	}
	t, err := parseTime(strings.TrimSpace(string(out.Stdout)))
	if err != nil {
		return time.Time{}, fmt.Errorf("clock: date printed %q", out.Stdout)
	}
	return t, nil
}

// Unix time of the years 1 to 9999, the range of RFC 3339.
const firstSecond, lastSecond = -62135596800, 253402300799

// parseTime parses seconds.nanoseconds, as printed by GNU date and stat. busybox's date
// prints %N instead of nanoseconds.
func parseTime(s string) (time.Time, error) {
	sec, frac, _ := strings.Cut(strings.TrimSuffix(s, "%N"), ".")
	n, err := strconv.ParseInt(sec, 10, 64)
	if err != nil {
		return time.Time{}, err
	}
	ns, err := strconv.ParseUint((frac + "000000000")[:9], 10, 32)
	if err == nil && (n < firstSecond || n > lastSecond) {
		err = fmt.Errorf("%q is beyond the year 9999", s)
	}
	return time.Unix(n, int64(ns)).UTC(), err
}

// Query implements engine.Probe. It leaves no process behind.
func (h *Host) Query(ctx context.Context, c engine.Command) (engine.Output, error) {
	if c.Stdout != "" { // it writes a file
		return h.exec(ctx, c, changes)
	}
	return h.exec(ctx, c, queries)
}

var envName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*=`)

// checkCommand returns an error if c is not a program with arguments.
func checkCommand(c engine.Command) error {
	switch {
	case len(c.Argv) == 0 || c.Argv[0] == "":
		return errors.New("the command has no program")
	case strings.HasPrefix(c.Argv[0], "-"):
		return fmt.Errorf("%q is not the name of a program", c.Argv[0])
	}
	for _, e := range c.Env {
		if !envName.MatchString(e) {
			return fmt.Errorf("%s: environment: want NAME=value, not %q", c, e)
		}
	}
	for _, word := range slices.Concat(c.Argv, c.Env, []string{c.Stdout}) {
		if strings.ContainsRune(word, 0) { // it would end the command line in a shell
			return fmt.Errorf("%q contains a NUL byte", c)
		}
	}
	return nil
}

// Exec implements engine.Host.
func (h *Host) Exec(ctx context.Context, c engine.Command) (engine.Output, error) {
	return h.exec(ctx, c, changes)
}

func (h *Host) exec(ctx context.Context, c engine.Command, how effect) (engine.Output, error) {
	if err := checkCommand(c); err != nil {
		return engine.Output{Code: -1}, err
	}
	argv, err := h.argvOf(ctx, c)
	if err != nil {
		return engine.Output{Code: -1}, fmt.Errorf("%s: %w", c, err)
	}
	program := c.Argv[0]
	if c.Stdout != "" {
		program = "sh"
		argv = append([]string{"sh", "-c", redirectScript, "sh", h.Path(c.Stdout)}, argv...)
	}
	out, err := h.run(ctx, argv, c.Env, h.commandInput(c), engine.MaxOutput, how)
	if err != nil {
		return out, fmt.Errorf("%s: %w", c, err)
	}
	if out.Code != 0 {
		return out, &engine.ExitError{Command: c.String(), Code: out.Code, Stderr: display.Verbatim(tail(out, c.Mask)), NotStarted: notStarted(program, out)}
	}
	return out, nil
}

// notStarted reports whether the output is the message of local.run or wrap.sh that there is no
// such program. Only the exit status is not enough: a shell that has done something also exits
// with 127 if it does not find its last command.
func notStarted(program string, out engine.Output) bool {
	text := strings.TrimSpace(string(out.Stderr))
	reason, ok := strings.CutPrefix(text[strings.LastIndexByte(text, '\n')+1:], program+": ")
	switch {
	case !ok || len(out.Stdout) > 0:
		return false
	case out.Code == 127:
		return reason == "command not found" || strings.HasPrefix(reason, "command not found in PATH=")
	}
	return out.Code == 126 && reason == "permission denied"
}

// maxErrorText is the maximum number of bytes of a command's output that become part of
// an error.
const maxErrorText = 2 << 10

// tail returns the last lines that a command printed. It removes secrets first, because
// a truncated secret would not be recognised.
func tail(out engine.Output, mask []string) string {
	const searched = 64 << 10
	b := bytes.TrimSpace(out.Stderr)
	if len(b) == 0 {
		b = bytes.TrimSpace(out.Stdout)
	}
	s, _ := secret.Mask(string(b[max(0, len(b)-searched):]), mask)
	s, _ = schema.Scrub("", s)
	if len(s) > maxErrorText {
		s = s[len(s)-maxErrorText:]
		if i := strings.IndexByte(s, '\n'); i >= 0 {
			s = s[i+1:]
		}
	}
	return s
}

// script runs a constant shell script. If it fails, the error is the last line of its
// standard error.
func (h *Host) script(ctx context.Context, text string, stdin input, args ...string) ([]byte, error) {
	return h.runScript(ctx, text, stdin, engine.MaxOutput, changes, args...)
}

// queryScript is script for a script that changes nothing, and ends by itself.
func (h *Host) queryScript(ctx context.Context, text string, limit int, args ...string) ([]byte, error) {
	return h.runScript(ctx, text, input{}, limit, reads, args...)
}

func (h *Host) runScript(ctx context.Context, text string, stdin input, limit int, how effect, args ...string) ([]byte, error) {
	for _, a := range args {
		if strings.ContainsRune(a, 0) {
			return nil, fmt.Errorf("%q contains a NUL byte", a)
		}
	}
	out, err := h.run(ctx, append([]string{"sh", "-c", text, "sh"}, args...), nil, stdin, limit, how)
	if err != nil {
		return nil, err
	}
	if out.Code != 0 {
		return nil, scriptError(out)
	}
	return out.Stdout, nil
}

// scriptError returns the last line that a failed script has printed on standard error.
func scriptError(out engine.Output) error {
	lines := strings.Split(strings.TrimSpace(string(out.Stderr)), "\n")
	if last := lines[len(lines)-1]; last != "" {
		return errors.New(last[:min(len(last), maxErrorText)])
	}
	return fmt.Errorf("exit status %d", out.Code)
}

// input is the standard input of a program. The zero value is empty.
type input struct {
	io.Reader
	size     int64 // in bytes
	isSecret bool  // the input or the program's output may have a private key, see sealed.go
}

// contentOf returns the content of a file as input. Any file may be a key, in any format.
func contentOf(data []byte) input {
	return input{Reader: bytes.NewReader(data), size: int64(len(data)), isSecret: true}
}

// commandInput returns the input of a command. sudo may log it, unless it seems to have a secret.
func (h *Host) commandInput(c engine.Command) input {
	in := input{Reader: bytes.NewReader(c.Stdin), size: int64(len(c.Stdin))}
	if in.size > 0 && h.mayLogStreams() {
		_, secrets := schema.Scrub("", string(c.Stdin))
		in.isSecret = secrets > 0 || len(c.Mask) > 0
	}
	return in
}

// effect says what a program does to a machine.
type effect int

const (
	changes effect = iota
	queries        // nothing: it may run twice
	reads          // nothing, and it is a script of this package that ends by itself
)

// run runs a program in the way that this machine requires.
func (h *Host) run(ctx context.Context, argv, env []string, stdin input, limit int, how effect) (engine.Output, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if _, bounded := ctx.Deadline(); h.timeout > 0 && (!bounded || h.timeout != schema.DefaultCommandTimeout) { // a step's timeout overrides the default
		errTimeout := fmt.Errorf("still running after %v", h.timeout)
		c, stop := context.WithTimeoutCause(ctx, h.timeout, errTimeout)
		defer stop()
		ctx = c
	}
	streams := func() (stdout, stderr *limitedBuffer) {
		return &limitedBuffer{host: h.t, limit: limit, full: cancel}, &limitedBuffer{host: h.t, limit: min(limit, engine.MaxOutput), full: cancel}
	}
	stdout, stderr := streams()
	all := append(append([]string{}, h.env...), env...)
	if h.actAs != "" {
		argv, all, how = asUser(h.actAs, argv, all), nil, changes
	}
	session := h.inSession
	if stdin.isSecret && h.mayLogStreams() {
		session, how = h.inSealedSession, changes // A persistent shell cannot seal a command.
	}
	if how != changes {
		if out, err, ok := h.answered(ctx, argv, env); ok {
			return out, err
		}
	}
	code, err, done := -1, error(nil), false
	if how != changes && !h.direct && stdin.size == 0 {
		line := quote(wrap(argv, all, 0, "", false))
		if how == reads && len(all) == 0 {
			line = quote(scriptWords(argv)) + " </dev/null"
		}
		code, err, done = h.inShell(ctx, line, stdout, stderr)
	}
	if !done {
		stdout.close()
		stderr.close()
		stdout, stderr = streams()
		code, err = session(ctx, argv, all, stdin, stdout, stderr)
	}
	out := engine.Output{Code: code}
	var tooMuch, tooLoud bool
	out.Stdout, tooMuch = stdout.close()
	out.Stderr, tooLoud = stderr.close()
	if err == nil && (tooMuch || tooLoud || code != 0 && ctx.Err() != nil) {
		out.Code, err = -1, context.Cause(ctx)
	}
	if err != nil {
		err = addSurvivors(err, out.Stderr)
	}
	return out, err
}

// inSession runs a program in its own session.
func (h *Host) inSession(ctx context.Context, argv, env []string, stdin input, stdout, stderr io.Writer) (int, error) {
	p := process{stdout: stdout, stderr: stderr, isolated: h.actAs != ""}
	if stdin.size > 0 {
		p.feed = func(w io.Writer, _ <-chan struct{}) error { _, err := io.Copy(w, stdin.Reader); return err }
	}
	if h.direct {
		p.argv, p.env = argv, env
		if h.actAs == "" {
			p.mark = rand.Text()
		}
		return h.t.run(ctx, p)
	}
	p.keepStdinOpen = true
	return h.open(ctx, wrap(argv, env, stdin.size, h.actAs, true), p)
}

// runDialog runs a long-lived constant script, and passes it what is received from
// input. It needs no wrapper, because the script watches its standard input itself.
func (h *Host) runDialog(ctx context.Context, text string, args []string, say <-chan string, p process) (int, error) {
	p.longLived = true
	p.feed = func(w io.Writer, done <-chan struct{}) error {
		for {
			select {
			case words := <-say:
				if _, err := io.WriteString(w, words); err != nil {
					return err
				}
			case <-done:
				return nil
			case <-ctx.Done():
				return nil
			}
		}
	}
	program := func(say bool) []string { return append([]string{"sh", "-c", text, "sh", readyArg(say)}, args...) }
	if h.direct {
		p.argv, p.env = program(false), h.env
		return h.t.run(ctx, p)
	}
	return h.open(ctx, program(true), p)
}

// inShell runs a line in a persistent shell. If done is false, the program has to run in its
// own session.
func (h *Host) inShell(ctx context.Context, line string, stdout, stderr io.Writer) (code int, err error, done bool) {
	if err := checkLine(line); err != nil {
		return -1, err, true
	}
	s := h.takeShell()
	if s == nil {
		return -1, nil, false
	}
	code, err, done = s.await(ctx, s.expect(line, stdout, stderr), s.input)
	if done && err == nil {
		h.shells.release(s)
	}
	return code, err, done
}
