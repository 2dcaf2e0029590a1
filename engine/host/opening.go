package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"
	"time"
)

const (
	startupTimeout   = 30 * time.Second // time limit for sudo and startup files until the command runs
	maxStartupOutput = 64 << 10         // maximum number of bytes that they may print
)

// open runs a program on a machine where a login shell, its startup files or sudo may
// print something first. The program first prints the marker ready on both streams, and
// output before that is not part of its own. It is only returned, as the reason, if the
// program never runs.
func (h *Host) open(ctx context.Context, program []string, p process) (int, error) {
	p.argv = program
	subject := "the login shell of " + h.user
	o := &startup{stdout: p.stdout, stderr: p.stderr, asked: make(chan struct{}, 1), ready: make(chan struct{})}
	if h.sudo != nil {
		subject, o.sudo, p.argv = "sudo", true, h.sudo.argv(program)
		if h.sudo.password != "" {
			o.prompt, o.password = []byte(h.sudo.prompt), h.sudo.password
		}
	}
	if p.keepStdinOpen || o.prompt != nil {
		p.feed = o.feed(ctx, p.feed, p.keepStdinOpen)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	o.abort = func(reason string) { cancel(startupError{subject + " " + reason, h.sudo != nil}) }
	timeout := time.AfterFunc(startupTimeout, func() {
		select {
		case <-o.ready:
		default:
			o.abort(fmt.Sprintf("has not started the command within %v", startupTimeout))
		}
	})
	defer timeout.Stop()
	p.stdout, p.stderr = startupStdout{o}, startupStderr{o}
	code, err := h.t.run(ctx, p)
	if ran := o.finish(); !ran && err == nil && code == 0 {
		return -1, errors.New("the host runs a different command than requested; check ForceCommand in its sshd_config, and command= in authorized_keys")
	}
	switch {
	case err == nil && code != 0 && ctx.Err() != nil:
		err = context.Cause(ctx)
	case err == nil && code == 128+int(syscall.SIGHUP) && h.sudo != nil:
		fmt.Fprintf(p.stderr, "\nended by SIGHUP, which sudo sends if sudoers has a command_timeout; add \"Defaults:%s command_timeout=0\" there\n", h.user)
	}
	return code, err
}

// startupError is the reason why a program was not started.
type startupError struct {
	text string
	sudo bool
}

func (e startupError) Error() string        { return e.text }
func (e startupError) Is(target error) bool { return e.sudo && target == ErrSudo }

// startup processes the output until the program runs. The password is only sent when
// sudo asks for it, so that it cannot become input of the program. The program's input
// is only sent when it runs, so that it cannot be used as a password.
type startup struct {
	mu             sync.Mutex
	stderrHead     bytes.Buffer // standard error before the marker
	stdoutHead     bytes.Buffer // standard output before the marker
	stdoutReady    bool         // the marker was printed on standard output
	stderrReady    bool         // the marker was printed on standard error
	prompt         []byte       // sudo's password prompt; nil if there is no password
	password       string
	prompts        int
	asked          chan struct{}
	ready          chan struct{}
	aborted        bool // ignore further output
	sudo           bool
	abort          func(why string)
	stdout, stderr io.Writer
}

// feed sends the password when sudo asks for it, and then the program's input. If waits
// is set, the program waits for the word go, so that it never starts if it was
// cancelled before.
func (o *startup) feed(ctx context.Context, input feed, waits bool) feed {
	return func(w io.Writer, done <-chan struct{}) error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-done:
				return nil
			case <-o.asked:
				if _, err := io.WriteString(w, o.password+"\n"); err != nil {
					return err
				}
			case <-o.ready:
				if waits {
					if _, err := io.WriteString(w, "go\n"); err != nil {
						return err
					}
				}
				if input == nil {
					return nil
				}
				return input(w, done)
			}
		}
	}
}

type startupStdout struct{ *startup }
type startupStderr struct{ *startup }

func (o startupStdout) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.aborted:
		return len(p), nil
	case o.stdoutReady:
		return o.stdout.Write(p)
	}
	o.stdoutHead.Write(p)
	_, rest, ok := bytes.Cut(o.stdoutHead.Bytes(), []byte(ready))
	if !ok {
		o.tooMuch(o.stdoutHead.Len())
		return len(p), nil
	}
	o.stdoutReady = true
	close(o.ready)
	if len(rest) == 0 {
		return len(p), nil
	}
	if _, err := o.stdout.Write(rest); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (o startupStderr) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.aborted:
		return len(p), nil
	case o.stderrReady:
		return o.stderr.Write(p)
	}
	o.stderrHead.Write(p)
	if _, rest, ok := bytes.Cut(o.stderrHead.Bytes(), []byte(ready)); ok {
		o.stderrReady = true
		if len(rest) == 0 {
			return len(p), nil
		}
		if _, err := o.stderr.Write(rest); err != nil {
			return 0, err
		}
		return len(p), nil
	}
	if o.tooMuch(o.stderrHead.Len()) || o.prompt == nil {
		return len(p), nil
	}
	n := bytes.Count(o.stderrHead.Bytes(), o.prompt)
	if n == o.prompts {
		return len(p), nil
	}
	o.prompts = n
	if n > 1 {
		o.aborted = true
		o.abort("rejected the password")
		return len(p), nil
	}
	o.asked <- struct{}{}
	return len(p), nil
}

// tooMuch aborts if n, the number of bytes before the marker, exceeds the limit.
func (o *startup) tooMuch(n int) bool {
	if n <= maxStartupOutput {
		return false
	}
	o.aborted = true
	o.abort(fmt.Sprintf("printed more than %d bytes before the command ran", maxStartupOutput))
	return true
}

// finish reports whether the program has run. If not, it passes on the output, which
// contains the reason.
func (o *startup) finish() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.stdoutReady || o.stderrReady {
		return true
	}
	text := bytes.TrimSpace(o.stderrHead.Bytes())
	switch {
	case o.prompt != nil:
		text = withoutArguments(bytes.ReplaceAll(text, o.prompt, nil))
	case o.sudo:
		text = withoutArguments(text)
	default: // a login shell may repeat the whole script
		if len(text) == 0 {
			text = bytes.TrimSpace(o.stdoutHead.Bytes()) // nologin prints the reason there
		}
		text, _, _ = bytes.Cut(text, []byte("\n"))
		text = text[:min(len(text), 200)]
	}
	if len(text) > 0 {
		_, _ = o.stderr.Write(text)
	}
	return false
}
